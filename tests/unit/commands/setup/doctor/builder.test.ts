/** `doctor` on a Mac. The stand-in prints the form of `nix config show --json`. */
import { writeFileSync } from "node:fs";
import { checkLinuxBuilder } from "../../../../../src/commands/setup/doctor/builder";
import { plainLabModel } from "../../../../siteFiles";
import { place, useStandIns } from "../../../cli/standIns";

useStandIns();

const findingsOf = (model = plainLabModel(), ofKw2 = "x86_64-linux") =>
  checkLinuxBuilder(model, () =>
    Promise.resolve({
      machines: { kw1: { system: "x86_64-linux" }, kw2: { system: ofKw2 } },
      hypervisors: {},
    }),
  );

function nixOn(system: string, machines: string): void {
  writeFileSync(place("machines"), machines);
  const settings = JSON.stringify({
    system: { value: system },
    "extra-platforms": { value: [] },
    "external-builders": { value: [], description: "for example x86_64-linux" },
    builders: { value: `@${place("machines")}` },
  });
  writeFileSync(place("nix"), `#!/bin/sh\necho '${settings}'\n`, { mode: 0o755 });
}

test.each([
  ["x86_64-linux", "", 0],
  ["aarch64-darwin", "ssh://builder x86_64-linux\n", 0],
  ["aarch64-darwin", "# ssh://builder x86_64-linux\n", 1],
  ["aarch64-darwin", "ssh://builder aarch64-linux", 1],
  ["aarch64-darwin", "ssh://builder aarch64-linux,x86_64-linux", 0],
  ["aarch64-darwin", "ssh://x86_64-linux - /key", 1],
])("Nix on %s with the builders %j has %i findings", async (system, machines, count) => {
  nixOn(system, machines);
  expect(await findingsOf(plainLabModel())).toHaveLength(count);
});

test("hypervisors that build need no builder", async () => {
  nixOn("aarch64-darwin", "");
  const model = plainLabModel();
  const [finding] = await findingsOf(model);
  expect(finding?.remedy).toContain("Set build: host for hv1, hv2");
  const hypervisors = model.hypervisors.map((one) => ({ ...one, build: "host" as const }));
  expect(await findingsOf({ ...model, hypervisors })).toEqual([]);
});

test("only the hypervisors of the missing platform are named", async () => {
  nixOn("aarch64-darwin", "ssh://builder x86_64-linux");
  expect(await findingsOf(plainLabModel(), "aarch64-linux")).toMatchObject([
    {
      what: expect.stringMatching(/for aarch64-linux$/),
      remedy: expect.stringMatching(/for hv2 in/),
    },
  ]);
});

test.each([
  ["echo bad nix.conf >&2; exit 1", "bad nix.conf"],
  ["echo {}", "did not print the settings"],
])("settings that cannot be read are a finding: %s", async (script, cause) => {
  writeFileSync(place("nix"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  expect(await findingsOf()).toMatchObject([{ what: expect.stringContaining(cause) }]);
});
