/**
 * Three controllers with real etcd join, change in turn, and leave. The soak adds two workers. Each
 * test begins where the previous one has ended. members.test.ts has the variants.
 */
import { SELECTION, SOAK, soakTest } from "../../selection";
import { AGE_KEY } from "../../unit/site/cluster/cases";
import { PROVIDER_USER, audited } from "../audit";
import {
  awaitNodes,
  caFingerprint,
  clusterSite,
  downtimes,
  each,
  expectMembers,
  expectNoTokens,
  keptBackups,
  kubectl,
  loseDisk,
  mostDown,
  useCluster,
  versions,
} from "../cluster";
import { Gate, killAt } from "../kill";
import { bootId, expectNoChangesInSoak, failingPreview, failingUp, on, up } from "../lab";
import { SiteCopy } from "../site";

const CONTROLLERS = ["c1", "c2", "c3"];
const WORKERS = SOAK ? ["w1", "w2"] : [];
const MEMBERS = [...CONTROLLERS, ...WORKERS];

const site = new SiteCopy(false, {
  ...clusterSite({ controllers: CONTROLLERS.length, workers: WORKERS.length }),
  "cluster.backup": { recipients: [AGE_KEY] },
  "cluster.maxUnavailable": 1,
});
let ca: string;

const boots = (names: readonly string[]): Promise<string[]> => Promise.all(names.map(bootId));

/** All members are there, and their nodes are Ready and schedulable. */
async function expectWhole(): Promise<void> {
  await awaitNodes("c1", WORKERS);
  await expectMembers("c1", { controllers: CONTROLLERS, workers: WORKERS, ca });
  expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
}

useCluster(site);

test(`all members join from nothing by one up, and no token is left (${SELECTION})`, async () => {
  await up();
  ca = await caFingerprint("c1");
  await expectWhole();
  await expectNoTokens("c1");
  for (const member of ["c2", ...WORKERS]) {
    expect(await on(member, "base64 -d /etc/k0s/k0stoken | gzip -dc")).toContain("000000.0000");
  }
});

// tests/unit/remedies/refusals.test.ts has the other refusals of a plan.
test("the preview refuses a change in which two of three controllers leave", async () => {
  await site.set({ "vms.c2": undefined, "vms.c3": undefined });
  expect(await failingPreview()).toMatch(
    /c2 and c3 would leave in one change: 2 of 3 controllers, whose quorum is 2/,
  );
});

soakTest("a controller whose disk is lost is replaced by one up of the same site", async () => {
  await site.reset();
  await loseDisk("hv1", "c3");
  await up();
  await expectWhole();
});

soakTest("a VM that does not come up is rolled back, and no other member changes", async () => {
  for (const host of ["hv1", "hv2"]) await on(host, "mkdir -p /srv/empty");
  const before = await boots(MEMBERS);
  // A share below a file: the VMM fails. Either controller can reach the queue first.
  const lost = { source: "/srv/empty", mountPoint: "/usr/bin/env/lost" };
  const broken = ["c1", "c2"];
  await site.set({ ...each(broken, "shares", { lost }), ...each(broken, "startTimeout", "60s") });
  const text = await failingUp();
  const after = await boots(MEMBERS);
  const restarted = MEMBERS.filter((_, index) => after[index] !== before[index]);
  expect([["c1"], ["c2"]]).toContainEqual(restarted);
  const [failed, skipped] = restarted[0] === "c1" ? ["c1", "c2"] : ["c2", "c1"];
  expect(text).toMatch(new RegExp(`${failed}(.service)? did not`));
  expect(text).toMatch(/rolled back to/);
  expect(text).toContain(`${skipped}: skipped: the change of ${failed} failed earlier in this run`);
  await expectWhole();
});

/** Their VMs restart for the upgrade. The other members are switched live. */
const RESIZED = SOAK ? ["c2", "w2"] : ["c2"];
const UPGRADED = { "cluster.k0sVersion": "1.37", ...each(RESIZED, "memory", "272MiB") };

async function killUpAtSwitch(member: string): Promise<void> {
  const gate = new Gate(member);
  await gate.install();
  await killAt(gate, "switching from");
  await gate.remove();
}

test(`an upgrade changes one member at a time (${SELECTION})`, async () => {
  const from = new Date();
  const before = await boots(MEMBERS);
  await site.set(UPGRADED);
  if (SOAK) await killUpAtSwitch("c3");
  await up();

  await expectWhole();
  expect(await versions(MEMBERS)).toEqual(MEMBERS.map(() => 37));
  const after = await boots(MEMBERS);
  expect(MEMBERS.filter((_, index) => after[index] !== before[index])).toEqual(RESIZED);
  const spans = await downtimes(MEMBERS);
  const first = spans.slice(0, CONTROLLERS.length).map(({ name }) => name);
  expect(first.sort()).toEqual(CONTROLLERS);
  expect(mostDown(spans)).toBe(1);
  const calls = await audited(CONTROLLERS, from, new Date());
  for (const worker of WORKERS) expect(calls).toContain(`${PROVIDER_USER} cordon nodes ${worker}`);
  expect(await keptBackups()).toHaveLength(1);
  await expectNoChangesInSoak();
});

soakTest("a controller and a worker leave, and the controller takes its vote along", async () => {
  await site.set({ ...UPGRADED, "vms.c3": undefined, "vms.w1": undefined });
  await up();
  await expectMembers("c1", { controllers: ["c1", "c2"], workers: ["w2"], ca });
});
