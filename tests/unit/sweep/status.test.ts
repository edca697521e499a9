/** Sweeps `status`: tests/sweep/sweep.ts. */
import { statusCommand } from "../../../src/commands/status/command";
import { members } from "../../remedies/cluster/site";
import { addApp, addBucket, addClaim, addUpload } from "../../sweep/apps";
import { FACTS_BESIDE_THE_API } from "../../sweep/harmless";
import { SweptSite } from "../../sweep/site";
import type { Harmless } from "../../sweep/sweep";
import { hoursAgo, snapshotsOf } from "../backups/rules/bucket";

const SITE = members("kc1", "kw1", "kw2");

const HARMLESS: Harmless[] = [FACTS_BESIDE_THE_API];

async function healthySite(): Promise<SweptSite> {
  const site = await SweptSite.of(SITE);
  addClaim(site.machines, "shop/data", "kw1");
  addApp(site.objects, "web", "kw1", "data");
  addBucket(site.objects);
  site.reads.agentAnswer = snapshotsOf({ time: hoursAgo(0), volume: "pvc-data" });
  return site;
}

const sweepStatus = (site: SweptSite) =>
  site.sweep(
    () => site.command((terminal, flags) => statusCommand(terminal, { ...flags, json: false })),
    HARMLESS,
  );

test("a healthy site", async () => {
  const { whole, violations } = await sweepStatus(await healthySite());
  expect(whole).toMatchObject({ gains: expect.arrayContaining(["exit code 0"]) });
  expect(violations).toEqual([]);
});

/** The sweep compares the lines, so one fault does not stand in for another. */
test("a site with many faults", async () => {
  const site = await healthySite();
  const { machines, objects } = site;
  machines.alarms.add("NOSPACE");
  machines.disk("kw2").used = [90, 1];
  machines.directories.clear();
  addClaim(machines, "wiki/pages", "kw2");
  addUpload(machines, "the bucket is full");
  site.reads.agentAnswer = snapshotsOf({ time: hoursAgo(1), pvc: "wiki/pages", volume: "lost" });
  objects.all("deployments")[0].status = { observedGeneration: 1, replicas: 1 };
  const { whole, violations } = await sweepStatus(site);
  const ofBackups = [/bucket is full/, /wiki\/pages has a new volume/];
  for (const finding of [
    ...ofBackups,
    /alarm NOSPACE/,
    /kw2: its disk/,
    /missing on kw1/,
    /shop\/web: 0 of 1/,
  ]) {
    expect(whole.text).toMatch(finding);
  }
  expect(violations).toEqual([]);
});
