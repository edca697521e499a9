/** Sweeps `backup --all`: tests/sweep/sweep.ts. */
import { backupAllCommand } from "../../../operations/backups/all";
import { ONE, RECIPIENT } from "../../remedies/cluster/common";
import { addClaim, addK8up, addUpload } from "../../sweep/apps";
import { SweptSite } from "../../sweep/site";
import type { Harmless } from "../../sweep/sweep";

const FAULTS = {
  "no fault": () => undefined,
  "a PVC without a Schedule": ({ machines }) => addClaim(machines, "wiki/pages", "kw1"),
  "a failed upload": (site) => addUpload(site.machines, "the bucket is full"),
  "files that restic cannot read": ({ objects }) =>
    (objects.log = '{"foldername": "data"}\n{"errors": 2}'),
} satisfies Record<string, (site: SweptSite) => unknown>;

const HARMLESS: Harmless[] = [
  { read: /^the fact (?!api)/, because: "a backup needs only a controller whose API answers" },
];

test.each<[keyof typeof FAULTS, string]>([
  ["no fault", "shop/data is backed up."],
  ["a PVC without a Schedule", "Nothing backs up wiki/pages"],
  ["a failed upload", "the bucket is full"],
  ["files that restic cannot read", "restic could not read 2 files"],
])("with %s", async (fault, says) => {
  const site = await SweptSite.of({ ...ONE, "cluster.backup.recipients": [RECIPIENT] });
  addClaim(site.machines, "shop/data", "kw1");
  addK8up(site.objects, "data");
  FAULTS[fault](site);
  const { whole, violations } = await site.sweep(() => site.command(backupAllCommand), HARMLESS);
  expect(whole.text).toContain(says);
  expect(whole.gains.includes("exit code 0")).toBe(fault === "no fault");
  expect(violations).toEqual([]);
});
