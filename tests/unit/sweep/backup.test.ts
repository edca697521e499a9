/** Sweeps `backup --all`: tests/sweep/sweep.ts. */
import { backUpEverything } from "../../../src/backups/commands/all";
import { ONE } from "../../remedies/cluster/common";
import { addBucket, addClaim, addUpload } from "../../sweep/apps";
import { SweptSite } from "../../sweep/site";
import type { Command } from "../../sweep/site";
import type { Harmless } from "../../sweep/sweep";

const backUpAll: Command = (terminal, flags) => backUpEverything(terminal, { ...flags, all: true });

const FAULTS = {
  "no fault": () => undefined,
  "no bucket": ({ objects }) => objects.remove("configmaps", "backups"),
  "a hostPath": ({ machines }) => {
    const annotations = { "pulumi-microvm/disks": "unsaved /srv/photos" };
    Object.assign(machines.api.nodes.get("kw1") ?? {}, { patched: { metadata: { annotations } } });
  },
  "a failed upload": (site) => addUpload(site.machines, "the bucket is full"),
  "files that restic cannot read": ({ reads }) =>
    (reads.agentAnswer = [{ claim: "shop/data", result: "incomplete", fault: "unreadable" }]),
} satisfies Record<string, (site: SweptSite) => unknown>;

const HARMLESS: Harmless[] = [
  { read: /^the fact (?!api)/, because: "a backup needs only a controller whose API answers" },
];

test.each<[keyof typeof FAULTS, string]>([
  ["no fault", "shop/data is backed up."],
  ["no bucket", "has not backed up shop/data"],
  ["a hostPath", "has not backed up /srv/photos on kw1"],
  ["a failed upload", "the bucket is full"],
  ["files that restic cannot read", "Some files were unreadable"],
])("with %s", async (fault, says) => {
  const site = await SweptSite.of(ONE);
  addClaim(site.machines, "shop/data", "kw1");
  addBucket(site.objects);
  site.reads.agentAnswer = [{ claim: "shop/data", result: "complete" }];
  FAULTS[fault](site);
  const { whole, violations } = await site.sweep(() => site.command(backUpAll), HARMLESS);
  expect(whole.text).toContain(says);
  expect(whole.gains.includes("exit code 0")).toBe(fault === "no fault");
  expect(violations).toEqual([]);
});
