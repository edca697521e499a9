/** `up` while a hypervisor is off, and the options after `--`. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { optionsForCommand } from "../../../../src/commands/pulumi/options";
import { NOTICES_FILE_ENV } from "../../../../src/contract/notices";
import { RUN_SETTINGS_ENV } from "../../../../src/contract/runSettings";
import { END, logOf, said, step, urnOf } from "./eventLog";
import type { StepParts } from "./eventLog";
import { calls, place, pulumiPreviews, run, ups, useStandIns } from "../../cli/standIns";

useStandIns();

const WHAT = "hv2 (192.0.2.12:22): cannot be reached: timed out";
const SILENCE = { kind: "silence", urn: "", host: "hv2", what: WHAT };
const FAILURE = {
  ...SILENCE,
  kind: "failure",
  urn: urnOf("Hypervisor", "hv2"),
  cause: "unreachable",
};

/** Each run of the engine records the hosts that it leaves out. Unless hv2 is one, it fails. */
beforeEach(() => {
  writeFileSync(place("outputs"), '{"deployment":{}}');
  writeFileSync(place("left-out"), "");
  writeFileSync(place("off"), logOf(said("error", WHAT, urnOf("Hypervisor", "hv2"))));
  const script = `case $1 in up | preview)
    hosts=$(printenv ${RUN_SETTINGS_ENV} | sed -n 's/.*"leftOutHosts":\\["\\([^]]*\\)"].*/\\1/p')
    echo "$1:$hosts" >>'${place("left-out")}'
    if [ -z "$hosts" ]; then
      printf '%s\\n' '${JSON.stringify(SILENCE)}' '${JSON.stringify(FAILURE)}' \\
        >>"$${NOTICES_FILE_ENV}"
      [ ! -e '${place("off")}' ] || { cat '${place("off")}' >"$log"; exit 255; }
    fi
  esac`;
  writeFileSync(place("before"), script);
});
afterEach(() => rmSync(place("stacks"), { recursive: true, force: true }));

const leftOut = (): string[] => readFileSync(place("left-out"), "utf8").trim().split("\n");

test("up names the host before its plan, and the command that it offers works", async () => {
  const { code, out } = await run("up", "--yes");
  expect([code, ups()]).toEqual([3, []]);
  expect(out.startsWith(WHAT)).toBe(true);
  expect(out).toContain("set maintenance: true for it");
  const offered = /--stack=prod (up .*)$/.exec(out)?.[1]?.split(" ") ?? [];
  expect(offered).toEqual(["up", "--", "--continue-on-error"]);

  writeFileSync(place("left-out"), "");
  const second = await run("up", "--yes", ...offered.slice(1));
  expect(second.code).toBe(0);
  expect(second.out).toContain("hv2 is left out of this run");
  expect(leftOut()).toEqual(["preview:", "preview:hv2", "up:hv2"]);
  expect(calls().filter((call) => call.includes("--continue-on-error"))).toEqual(ups());
});

test("a host that is silent only at its old address is not left out", async () => {
  rmSync(place("off"));
  expect((await run("up", "--yes", "--", "--continue-on-error")).code).toBe(0);
  expect(leftOut()).toEqual(["preview:", "up:"]);
});

test.each([
  ["preview", 0],
  ["drift", 3],
])("%s -- --continue-on-error ends with %i", async (command, code) => {
  expect((await run(command, "--", "--continue-on-error")).code).toBe(code);
  expect(calls().join()).not.toContain("--continue-on-error");
});

test("the first up after maintenance: true does not wait for the host", async () => {
  const hostKey =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVddpft3uvfFTe1YbhbebgnsAlax57h0p0jKK4+1kZ/";
  const hv2 = { address: "192.0.2.12", ssh: { hostKey }, nic: "eno1", hostIp: "192.0.2.12/24" };
  const hypervisors = { hv2: { ...hv2, maintenance: true } };
  mkdirSync(place("stacks"));
  writeFileSync(
    place("stacks/prod.yaml"),
    JSON.stringify({ flake: "path:/flake", hypervisors, vms: {} }),
  );
  const inputs = { name: "kw2", host: "hv2" };
  const pending: StepParts = { old: inputs, new: inputs, diff: { runner: "output" } };
  pulumiPreviews([step("MicroVm", "kw2", pending), END]);
  const { code, out } = await run("up", "--yes");
  expect([code, leftOut()]).toEqual([0, ["preview:hv2", "up:hv2"]]);
  expect(out).not.toMatch(/cannot be reached|drift/);

  // The site file that these options select may have the host open.
  for (const options of [
    ["--config-file", "other.yaml"],
    ["-c", "site=other.yaml"],
  ]) {
    writeFileSync(place("left-out"), "");
    await run("preview", "--", ...options);
    expect(leftOut()).toEqual(["preview:"]);
  }
});

test.each([
  ["--continue-on-error=true -p 2", "-p 2", "--continue-on-error=true -p 2"],
  ["--plan file --yes --diff", "--diff", "--plan file --yes --diff"],
  ["--import-file file --plan=x", "--import-file file", "--plan=x"],
  ["-fy -yrp4 -tyf", "-rp4 -tyf", "-rp4 -tyf"],
  ["-x a -rx=b", "--exclude a -r --exclude=b", "--exclude a -r --exclude=b"],
  ["--newer --message=--yes", "--newer --message=--yes", "--newer --message=--yes"],
])("the options %s", (line, ofPreview, ofUp) => {
  const sorted = (["preview", "up"] as const).map((command) =>
    optionsForCommand(command, line.split(" ")).join(" "),
  );
  expect(sorted).toEqual([ofPreview, ofUp]);
});

test("a saved plan would have the secrets as text, and is refused", async () => {
  const { failure } = await run("preview", "--", "--save-plan", "plan.json");
  expect(failure).toMatchObject({ exitCode: 2, message: expect.stringContaining("--save-plan") });
  expect(calls().join()).not.toContain("preview");
});
