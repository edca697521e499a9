/**
 * docs/changes.md is true: one change of each key, on a VM in some state. What the preview shows is
 * what happens, the guest answers at the address of the site and has its data, the second preview
 * is empty, and the change back has the effect that the table says.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { vmEffect, changeKind } from "../../../src/contract/changes/kinds";
import type { VmEffect, VmState } from "../../../src/contract/changes/effects";
import { CHANGE_KIND_BY_SITE_KEY } from "../../../dev/tools/schema/changeKindsByKey";
import { checkout } from "../../../dev/lab/paths";
import { SELECTION, soakDescribe, soakTest } from "../../selection";
import { journalEnd, mutations } from "../journal";
import {
  STACK,
  awaitBuilt,
  bootId,
  destroy,
  expectNoChanges,
  failingUp,
  on,
  prepareStack,
  pulumi,
  state,
  until,
  up,
} from "../lab";
import { SiteCopy } from "../site";
import { OPERATOR_KEYS, ROWS } from "./changeRows";
import type { Changes, Row } from "./changeRows";

let site = new SiteCopy();
const HOST = "hv1";
const WRITTEN = "/var/lib/data/written";

const inFile = (file: string, keys: string[]): Record<string, string> =>
  Object.fromEntries(keys.map((key) => [key, file]));

/** Keys that are changed by other scenarios. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  "vms.*": "lab/vms/converge.test.ts",
  "vms.*.restart": "lab/vms/converge.test.ts",
  "cluster.running": "lab/clusters/stopped.test.ts",
  "cluster.mirrors.*": "lab/pods/images.test.ts",
  "cluster.backup.bucket": "lab/pods/drill.test.ts",
  ...inFile(
    "unit/backups/components/backups.test.ts",
    Object.entries(CHANGE_KIND_BY_SITE_KEY).flatMap(([key, kind]) =>
      kind === "bucketSettings" ? [key] : [],
    ),
  ),
  "cluster.podFirewall": "lab/pods/firewall.test.ts",
  "cluster.retainVolumes": "lab/gitops/bootstrap.test.ts",
  onDestroy: "lab/hosts/operators.test.ts",
  copies: "unit/temporaryClusters/site/copies.test.ts",
  "copies.count": "unit/temporaryClusters/site/copies.test.ts",
  "copies.addressStep": "unit/temporaryClusters/site/copies.test.ts",
  "copies.addresses.*": "unit/temporaryClusters/site/copies.test.ts",
  "copies.lifetime": "unit/temporaryClusters/site/copies.test.ts",
  ...inFile(
    "unit/site/cluster/loadBalancer.test.ts",
    ["", ".range", ".addresses.*"].map((key) => `cluster.loadBalancer${key}`),
  ),
  "vms.*.count": "unit/site/vm/count.test.ts",
  "vms.*.without": "unit/site/vm/count.test.ts",
  flake: "lab/hosts/firstSwitch.test.ts",
  "vms.*.movedFrom": "lab/clusters/faults.test.ts",
  "vms.*.renamedFrom": "lab/hosts/goneAndMoved.test.ts",
  "vms.*.volumes.*.wipe": "lab/vms/volumes.test.ts",
  "vms.*.volumes.*.size": "lab/vms/volumes.test.ts",
  "vms.*.volumes.*.label": "lab/vms/volumes.test.ts",
  "vms.*.volumes.*.image": "scripts/remedies/volumes.test.ts",
  ...inFile("grpc/siteResources.test.ts", ["vms.*.volumes.*.fsType", "vms.*.hypervisor"]),
  "vms.*.memoryTarget": "lab/vms/qemu.test.ts",
  "ssh.operatorKeys": "lab/hosts/sshKeys.test.ts",
  "hypervisors.*.maintenance": "lab/hosts/failures.test.ts",
  "vms.*.tap.vhost": "lab/vms/hardware.test.ts",
  "vms.*.pciDevices": "lab/vms/hardware.test.ts",
  ...inFile("lab/networks/natAndIpv6.test.ts", [
    ...["network.name", "vms.*.network.name", "hypervisors.*.gateway", "networks.*"],
    ...["kind", "cidr", "gateway", "nameservers", "forward", "allowFrom", "advertise"].map(
      (key) => `networks.*.${key}`,
    ),
    ...["hypervisors.*.networks.*", "hypervisors.*.networks.*.bridge"],
  ]),
  ...inFile("lab/networks/vlans.test.ts", [
    "networks.*.id",
    ...["", ".nics", ".mode"].map((key) => `hypervisors.*.bonds.*${key}`),
    ...["nic", "hostIp", "gateway"].map((key) => `hypervisors.*.networks.*.${key}`),
  ]),
  "hypervisors.*": "lab/hosts/operators.test.ts",
  "hypervisors.*.renamedFrom": "lab/hosts/goneAndMoved.test.ts",
  "hypervisors.*.forget": "lab/hosts/goneAndMoved.test.ts",
  "hypervisors.*.address": "lab/hosts/failures.test.ts",
  "hypervisors.*.ssh.hostKey": "lab/hosts/failures.test.ts",
  "hypervisors.*.ssh.jumpHost": "lab/hosts/failures.test.ts",
  "hypervisors.*.nic": "lab/vms/drift.test.ts",
  "hypervisors.*.system": "lab/hosts/nixosSystem.test.ts",
  "hypervisors.*.system.rebootPolicy": "lab/hosts/nixosSystem.test.ts",
  "hypervisors.*.system.confirmTimeout": "lab/hosts/nixosSystem.test.ts",
  "hypervisors.*.system.switchTimeout": "lab/hosts/nixosSystem.test.ts",
  "hypervisors.*.system.bootTimeout": "lab/hosts/nixosSystem.test.ts",
  "hypervisors.*.system.allowLockOut": "lab/hosts/firstSwitch.test.ts",
};

/** br9, whose card eno9 has its other end in br0: guests on both bridges reach each other. */
const SECOND_BRIDGE = [
  "ip link add br9 up type bridge forward_delay 0",
  "ip link add eno9 type veth peer name eno9p",
  "ip link set eno9 master br9 up",
  "ip link set eno9p master br0 up",
].join(" && ");
const NO_SECOND_BRIDGE = "{ ip link delete eno9; ip link delete br9; } 2>/dev/null || true";

async function begin(): Promise<void> {
  await site.converge();
  converged = {};
  await on(HOST, `mkdir -p /srv/shared/b; ${NO_SECOND_BRIDGE}; ${SECOND_BRIDGE}`);
  await on("kw1", `mkdir -p ${dirname(WRITTEN)}; echo precious > ${WRITTEN}; sync`);
}

async function end(): Promise<void> {
  await site.release();
  await on(HOST, `rm -rf /srv/shared; ${NO_SECOND_BRIDGE}`);
}

test("each key is changed here or in another scenario; keys of profiles are those of VMs", () => {
  const here = new Set(ROWS.flatMap(({ key, also = [] }) => [key, ...also]));
  // What runs in the cluster changes no VM: tests/lab/gitops/bootstrap.test.ts, tests/kube.
  const others = /^(profiles\.\*|ssh\.jumpHosts\.\*|gitops(\.|$))/;
  const left = Object.keys(CHANGE_KIND_BY_SITE_KEY).filter(
    (key) => !here.has(key) && !others.test(key),
  );
  expect(left.sort()).toEqual(Object.keys(ELSEWHERE).sort());
  const unnamed = Object.entries(ELSEWHERE).filter(([key, file]) => {
    const last = key.replace(/\.\*$/, "").split(".").pop() ?? key;
    return !readFileSync(join(checkout, "tests", file), "utf8").includes(last);
  });
  expect(unnamed).toEqual([]);
});

/** What the preview says happens to kw1. */
const PREVIEWED: readonly [RegExp, VmEffect][] = [
  [/ kw1: restarts: /, "restart"],
  [/ kw1: starts: /, "start"],
  [/ kw1: stops: /, "stop"],
  [/ kw1: (live switch|.*without a restart)/, "live"],
  [/ kw1: installed, takes effect when it starts/, "nextStart"],
];

async function previewedEffect(): Promise<VmEffect> {
  const { code, text } = await pulumi("preview", STACK);
  if (code !== 0) return "refused";
  return PREVIEWED.find(([words]) => words.test(text))?.[1] ?? "nothing";
}

/** A preview does not tell a record from nothing. */
const asPreviewed = (effect: VmEffect): VmEffect => (effect === "recorded" ? "nothing" : effect);

/** The boot id of kw1; undefined if it does not run. */
async function boot(): Promise<string | undefined> {
  const active = await on(HOST, "systemctl is-active microvm@kw1 || true");
  return active === "active" ? inGuest("cat /proc/sys/kernel/random/boot_id") : undefined;
}

/** The lab's runner keeps the old MAC of an address for up to a minute after a change of `mac`. */
const inGuest = (command: string): Promise<string> =>
  until(`kw1 answers: ${command}`, 90, () => on("kw1", command));

async function expectHappened(
  effect: VmEffect,
  before: string | undefined,
  address: string,
): Promise<void> {
  const after = await boot();
  if (effect === "stop" || (before === undefined && effect !== "start")) {
    expect(after).toBeUndefined();
    return;
  }
  expect(after).toBeDefined();
  if (["restart", "start"].includes(effect)) expect(after).not.toBe(before);
  else expect(after).toBe(before);
  expect(await inGuest(`cat ${WRITTEN}`)).toBe("precious");
  if (effect === "nextStart") return;
  const outputs = (await state()).get("MicroVm kw1")?.outputs ?? {};
  expect(outputs).toMatchObject({ address, stale: false });
}

let converged: Changes | undefined;

/** `up`, unless nothing was done since the last one. */
async function converge(to: Changes): Promise<void> {
  await site.set(to);
  // A change can be a key with the value undefined, which JSON would drop.
  if (!isDeepStrictEqual(converged, to)) await up();
  converged = to;
}

/** The VM gets into the state; what the site says then. */
async function enter(vm: VmState, given: Changes): Promise<Changes> {
  const base = vm === "stopped" ? { ...given, "vms.kw1.running": false } : given;
  if (vm === "switchedLive") {
    await converge({ ...base, "ssh.operatorKeys": OPERATOR_KEYS });
  }
  await converge(base);
  if (vm === "running") await freshlyStarted(base);
  return base;
}

/** Restarts kw1 unless it has booted the installed runner. */
async function freshlyStarted(base: Changes): Promise<void> {
  const links = await on(HOST, "cd /var/lib/microvms/kw1; readlink current; readlink booted");
  if (new Set(links.split("\n")).size === 1) return;
  await on(HOST, "systemctl restart microvm@kw1");
  await until("kw1 answers", 60, () => bootId("kw1"));
  await site.set(base);
  await up();
}

/** The state that an effect leaves the VM in. */
function after(vm: VmState, effect: VmEffect): VmState {
  if (effect === "restart" || effect === "start") return "running";
  if (effect === "live") return "switchedLive";
  if (effect === "stop") return "stopped";
  return vm;
}

/** By the table, of the change back. */
function effectBack(key: string, vm: VmState, there: VmEffect): VmEffect {
  if (vm === "stopped" && there === "stop") return "start";
  if (there === "start") return "stop";
  const kind = CHANGE_KIND_BY_SITE_KEY[key] ?? "varies";
  const effect = vmEffect(kind, vm);
  return effect === "varies" ? there : effect;
}

/** One change: the preview shows the expected effect, and that is what happens. */
async function change(to: Changes, expected: VmEffect): Promise<void> {
  const before = await boot();
  converged = undefined;
  await site.set(to);
  const previewed = await previewedEffect();
  expect(previewed).toBe(asPreviewed(expected));
  if (previewed === "refused") {
    const end = await journalEnd(HOST);
    await failingUp();
    // Without a preview before it, the closure may be installed before another resource refuses.
    const done = (await mutations(HOST, end)).filter((line) => !line.startsWith("adding GC root"));
    expect(done).toEqual([]);
  } else {
    await up();
  }
  const address = previewed === "refused" ? undefined : to["vms.kw1.ip"];
  await expectHappened(previewed, before, String(address ?? site.get("vms.kw1.ip")));
  if (previewed !== "refused") {
    await expectNoChanges();
    converged = to;
  }
}

const title = ({ key, vm = "running" }: Row, index: number): string => `${key}, ${vm}, ${index}`;

const ofCluster = ({ key }: Row): boolean =>
  /^cluster(\.|$)/.test(key) || ["vms.*.role", "vms.*.labels.*"].includes(key);

function testRows(rows: Row[]): void {
  const titled = rows.map((row, index): [string, Row] => [title(row, index), row]);
  soakTest.each(titled)(`%s (${SELECTION})`, async (_, row) => {
    await changeAndBack(row);
  });
}

describe("a site without a cluster", () => {
  beforeAll(begin);
  afterAll(end);

  testRows(ROWS.filter((row) => !ofCluster(row)));
});

// kw1 is a member of a cluster that was founded.
soakDescribe("a site with a cluster", () => {
  awaitBuilt("k0s");
  beforeAll(async () => {
    await prepareStack();
    // A destroy that deletes volumes reads the site file.
    await site.reset();
    await destroy().finally(() => site.release());
    site = new SiteCopy(true);
    await begin();
  });
  afterAll(async () => {
    await destroy();
    await end();
  });

  testRows(ROWS.filter(ofCluster));
});

async function changeAndBack(row: Row): Promise<void> {
  const { key, vm = "running", given = {}, isFinal } = row;
  const kind = CHANGE_KIND_BY_SITE_KEY[key];
  if (kind === undefined) throw new Error(`${key} has no row in the table`);
  const effect = row.expected ?? vmEffect(kind, vm);
  if (row.expected !== undefined) {
    expect([changeKind(kind).vms[vm], changeKind(kind).otherwise]).toEqual(
      expect.arrayContaining([vmEffect(kind, vm) === "varies" ? "varies" : row.expected]),
    );
  }
  const base = await enter(vm, given);
  await change({ ...base, ...row.change }, effect);
  if (isFinal !== true) {
    const now = after(vm, effect);
    const back = effect === "refused" ? "nothing" : effectBack(key, now, effect);
    const before = await boot();
    await converge(base);
    await expectHappened(back, before, String(site.get("vms.kw1.ip")));
  }
}
