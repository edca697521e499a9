/** `doctor` on a Mac. The stand-in prints the form of `nix config show --json`. */
import { writeFileSync } from "node:fs";
import { builderFindings } from "../../../cli/doctor/builder";
import { plainLabModel } from "../../siteFiles";
import { place, useStandIns } from "./standIns";

useStandIns();

function nixOn(system: string, machines: string): void {
  writeFileSync(place("machines"), machines);
  const settings = JSON.stringify({
    system: { value: system },
    "extra-platforms": { value: [] },
    builders: { value: `@${place("machines")}` },
  });
  writeFileSync(place("nix"), `#!/bin/sh\necho '${settings}'\n`, { mode: 0o755 });
}

test.each([
  ["x86_64-linux", "", 0],
  ["aarch64-darwin", "ssh://builder x86_64-linux\n", 0],
  ["aarch64-darwin", "# ssh://builder x86_64-linux\n", 1],
])("Nix on %s with the builders %j has %i findings", async (system, machines, count) => {
  nixOn(system, machines);
  expect(await builderFindings(plainLabModel())).toHaveLength(count);
});

test("hypervisors that build need no builder", async () => {
  nixOn("aarch64-darwin", "");
  const model = plainLabModel();
  const [finding] = await builderFindings(model);
  expect(finding?.remedy).toContain("Set build: host for hv1, hv2");
  const hypervisors = model.hypervisors.map((one) => ({ ...one, build: "host" as const }));
  expect(await builderFindings({ ...model, hypervisors })).toEqual([]);
});
