/** What `status` and a preview say of a host that has lost its data, or returns with old VMs. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { statusOf } from "../unit/commands/status/statusOf";
import { expectNewestData, hosts, hv1, runningOn, siteWith, stack, useMovedVm } from "./movedVm";
import { observeSite } from "./observedSite";
import { FLAGS, keepOffCommand, standInForProject } from "./returnedHost";

useMovedVm();

async function listFindings(severity: string) {
  const { text } = statusOf((await observeSite()) ?? {});
  return text.split("\n\n").filter((part) => part.startsWith(`${severity} `));
}

const listFaults = () => listFindings("fault");

const LAST_WRITES = /only\s+copy[^]*recovery\.md#/;

test.each([
  [/another machine[^]* recover$/, () => hv1.write("machine-id", `${"f".repeat(32)}\n`)],
  [
    /lost all records[^]* recover --lost-disk hv1$/,
    () => fs.rmSync(hv1.path("state"), { recursive: true }),
  ],
])("a host without its data is one fault: %s", async (says, lose) => {
  lose();
  expect(await listFaults()).toEqual([expect.stringMatching(says)]);
});

test.each([undefined, "hv1"] as const)(
  "a VM that leaves a forgotten host with movedFrom: %s leads to recover",
  async (from) => {
    hosts.forgetsHv1 = true;
    const site = Object.fromEntries(Object.entries(siteWith("hv2", from)).slice(1));
    await expect(stack.dryRun(site)).rejects.toThrow(/without movedFrom.* recover/);
  },
);

test("a returned host is a fault, and is refused, until its old VM stays off", async () => {
  const withBoth = siteWith("hv2");
  const ofHv2 = Object.entries(withBoth).slice(1);
  hosts.forgetsHv1 = true;
  hosts.off.add("hv1");
  await stack.up(Object.fromEntries(ofHv2.slice(0, 1)));
  await stack.up(Object.fromEntries(ofHv2));
  expect(await listFaults()).toEqual([]);

  hosts.off.clear();
  expect((await listFaults()).join()).toMatch(LAST_WRITES);
  const [, named = ""] = / keep-off hv1 (.*)/.exec((await listFaults()).join()) ?? [];
  hosts.forgetsHv1 = false;
  await expect(stack.dryRun(withBoth)).rejects.toThrow(/hv1 is back, .* the old kc1/);
  // A stop alone would last only until the next boot.
  spawnSync("systemctl", ["stop", "microvm@kc1.service"], { env: hv1.environment(0) });
  await expect(stack.dryRun(withBoth)).rejects.toThrow(/hv1 is back, .* the old kc1/);
  await keepOffCommand(standInForProject("hv2").terminal, "hv1", named.split(" "), FLAGS);
  hosts.forgetsHv1 = true;
  expect(await listFaults()).toEqual([]);
  expect((await listFindings("note")).join()).toMatch(LAST_WRITES);

  hosts.forgetsHv1 = false;
  await stack.up(withBoth);
  expect([await stack.preview(withBoth), runningOn()]).toEqual([[], ["hv2"]]);
  expectNewestData("hv1");
  expect((await listFindings("warning")).join()).toMatch(LAST_WRITES);
});
