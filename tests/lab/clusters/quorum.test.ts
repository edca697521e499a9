/**
 * The guards of quorum and the everyday changes of members, in one cluster of three controllers and
 * two workers. Each test begins where the previous one has ended. members.test.ts has the variants.
 */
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
import { bootId, expectNoChanges, failingPreview, failingUp, on, up } from "../lab";
import { GOOD, SYSTEM } from "../ownSystem";
import { FlakeCopy, SiteCopy } from "../site";

const CONTROLLERS = ["c1", "c2", "c3"];
const WORKERS = ["w1", "w2"];
const MEMBERS = [...CONTROLLERS, ...WORKERS];

const flake = new FlakeCopy();
const site = new SiteCopy(false, {
  ...clusterSite({ controllers: CONTROLLERS.length, workers: WORKERS.length }),
  flake: flake.reference,
  "cluster.backup": { recipients: [AGE_KEY] },
  "cluster.maxUnavailable": 1,
});
let ca: string;

/** Only hv2 may reboot: it has c2 and w2, while hv1 has two of three controllers. */
const SYSTEMS = {
  "hypervisors.hv1.system": { ...SYSTEM, rebootPolicy: "never" },
  "hypervisors.hv2.system": { ...SYSTEM, rebootPolicy: "ifRequired" },
};

const boots = (names: readonly string[]): Promise<string[]> => Promise.all(names.map(bootId));

/** All members are there, and their nodes are Ready and schedulable. */
async function expectWhole(): Promise<void> {
  await awaitNodes("c1", WORKERS);
  await expectMembers("c1", { controllers: CONTROLLERS, workers: WORKERS, ca });
  expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
}

useCluster(site);
afterAll(() => flake.remove());

test("all members join from nothing by one up, and no token is left", async () => {
  flake.write("hypervisor/start.sh", GOOD);
  await site.set(SYSTEMS);
  await up();
  ca = await caFingerprint("c1");
  await expectWhole();
  await expectNoTokens("c1");
  for (const member of ["c2", "w1"]) {
    expect(await on(member, "base64 -d /etc/k0s/k0stoken | gzip -dc")).toContain("000000.0000");
  }
});

describe("a new kernel of the hypervisors", () => {
  beforeAll(() => flake.write("hypervisor/kernel", "lab kernel of a host with members\n"));

  test("a budget and a pod without a controller refuse the drain of hv2", async () => {
    await kubectl("c1", "cordon w1");
    await kubectl("c1", "create deployment web --image=web");
    await kubectl("c1", "create pdb web --selector=app=web --min-available=1");
    await kubectl("c1", `run debug --image=web --overrides='{"spec":{"nodeName":"w2"}}'`);
    await kubectl("c1", "wait --for=condition=Available deployment/web --timeout=60s");
    await kubectl("c1", "uncordon w1");
    const before = await boots(["hv2", "c2", "w2"]);
    const text = await failingUp().finally(() => kubectl("c1", "delete pdb/web pod/debug"));
    expect(text).toMatch(/w2 cannot be drained, .*PodDisruptionBudget default\/web/);
    expect(text).toMatch(/w2 cannot be drained, .*default\/debug/);
    expect(await boots(["hv2", "c2", "w2"])).toEqual(before);
    await expectWhole();
  });

  test("hv2 reboots after its members are drained, and the API answers all the time", async () => {
    const boot = await bootId("hv2");
    const asks =
      "rm -f /run/asks /run/fails; touch /run/asks; while [ -e /run/asks ]; do " +
      "k0s kubectl get nodes --request-timeout=20s >/dev/null 2>>/run/fails; sleep 2; done";
    await on("c1", `systemd-run -q -E PATH --collect sh -c '${asks}'`);
    await up();
    expect(await on("c1", "rm /run/asks; cat /run/fails")).toBe("");
    expect(await bootId("hv2")).not.toBe(boot);
    expect(await on("hv2", "readlink -f /run/booted-system /run/current-system | uniq")).toMatch(
      /^\S+$/,
    );
    await expectWhole();
    const nodes = "get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'";
    expect(await kubectl("c1", nodes)).toBe("w1");
  });

  test("a layout in which the reboot costs the quorum is refused in the preview", async () => {
    await site.set({ ...SYSTEMS, "hypervisors.hv1.system.rebootPolicy": "ifRequired" });
    const text = await failingPreview();
    expect(text).toMatch(/hv1: cannot reboot: .* quorum: c1 and c3 are 2 of its 3 controllers/);
    expect(text).toMatch(/rebootPolicy: never for this hypervisor, or spread the controllers/);
  });
});

// tests/unit/remedies/refusals.test.ts has the other refusals of a plan.
test("the preview refuses a change in which two of three controllers leave", async () => {
  await site.set({ "vms.c2": undefined, "vms.c3": undefined });
  expect(await failingPreview()).toMatch(
    /c2 and c3 would leave in one change: 2 of 3 controllers, whose quorum is 2/,
  );
});

test("a controller whose disk is lost is replaced by one up of the same site", async () => {
  await site.reset();
  await loseDisk("hv1", "c3");
  await up();
  await expectWhole();
});

test("a VM that does not come up is rolled back, and no other member changes", async () => {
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

/** The VMs of c2 and w2 restart for it. The other members are switched live. */
const UPGRADED = { "cluster.k0sVersion": "1.37", ...each(["c2", "w2"], "memory", "272MiB") };

test("an upgrade changes one member at a time, also after the provider is killed", async () => {
  const from = new Date();
  const before = await boots(MEMBERS);
  await site.set(UPGRADED);
  const gate = new Gate("c3");
  await gate.install();
  await killAt(gate, "switching from");
  await gate.remove();
  await up();

  await expectWhole();
  expect(await versions(MEMBERS)).toEqual(MEMBERS.map(() => 37));
  const after = await boots(MEMBERS);
  expect(MEMBERS.filter((_, index) => after[index] !== before[index])).toEqual(["c2", "w2"]);
  const spans = await downtimes(MEMBERS);
  const first = spans.slice(0, CONTROLLERS.length).map(({ name }) => name);
  expect(first.sort()).toEqual(CONTROLLERS);
  expect(mostDown(spans)).toBe(1);
  const calls = await audited(CONTROLLERS, from, new Date());
  for (const worker of WORKERS) expect(calls).toContain(`${PROVIDER_USER} cordon nodes ${worker}`);
  expect(await keptBackups()).toHaveLength(1);
  await expectNoChanges();
});

test("a controller and a worker leave, and the controller takes its vote along", async () => {
  await site.set({ ...UPGRADED, "vms.c3": undefined, "vms.w1": undefined });
  await up();
  await expectMembers("c1", { controllers: ["c1", "c2"], workers: ["w2"], ca });
});
