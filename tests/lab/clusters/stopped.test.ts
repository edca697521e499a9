/** `cluster.running: false` for three controllers and two workers, with Gitea and Flux. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { soakTest } from "../../selection";
import {
  caFingerprint,
  clusterSite,
  etcdMemberObjects,
  expectMembers,
  hypervisorOf,
  kubectl,
  useCluster,
} from "../cluster";
import { PASSWORD } from "../flux";
import { GITEA_CHART, LabGitOps, giteaChart, labChart, setSecret } from "../gitOpsSite";
import { Gate, killAt } from "../kill";
import {
  STACK,
  STACK_NAME,
  awaitBuilt,
  bootId,
  destroy,
  expectNoChanges,
  failingPreview,
  leftOn,
  ok,
  on,
  previewText,
  program,
  pulumi,
  reboot,
  until,
  up,
} from "../lab";
import { GOOD, SYSTEM } from "../ownSystem";
import { FlakeCopy, SiteCopy } from "../site";

const site = new SiteCopy();
const flake = new FlakeCopy();
const gitOps = new LabGitOps();
const HOSTS = ["hv1", "hv2"];
const PATH = "clusters/stopped";
const OFF = { "cluster.running": false };
const cluster = { controllers: ["c1", "c2", "c3"], workers: ["w1", "w2"], ca: "" };
let votes = {};

awaitBuilt("flux");
awaitBuilt("gitea");
useCluster(site);
beforeAll(async () => {
  await gitOps.serve(GITEA_CHART, join(GITEA_CHART, "..", "openebs"));
  await gitOps.makeTree();
  commitObject("first");
  await setSecret("giteaPassword", PASSWORD);
  await setSite();
  await up();
  cluster.ca = await caFingerprint("c1");
  votes = await etcdMemberObjects("c1");
  await kubectl("c1", "create configmap kept");
  await on("w2", "echo kept >/var/kept");
});
afterAll(async () => {
  await pulumi("config", "rm", "giteaPassword", STACK);
  await gitOps.close();
  flake.remove();
});

function setSite(changes: object = {}): Promise<void> {
  const gitops = {
    tree: gitOps.tree,
    path: PATH,
    repository: "platform/cluster",
    flux: { manifests: "clusters/lab/flux-system/gotk-components.yaml" },
    seeds: {
      cilium: { skip: true },
      openebs: { chart: labChart("openebs") },
      gitea: { chart: giteaChart(), node: "w1" },
    },
  };
  const members = clusterSite({ controllers: 3, workers: 2 });
  return site.set({ ...members, flake: flake.reference, gitops, ...changes });
}

function commitObject(name: string): void {
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "default" } };
  mkdirSync(join(gitOps.tree, PATH), { recursive: true });
  writeFileSync(join(gitOps.tree, PATH, `${name}.yaml`), JSON.stringify(object));
  gitOps.commit(name);
}

async function expectOff(): Promise<void> {
  const awake = "systemctl list-units -q 'microvm@*'; ls /var/lib/pulumi-microvm/autostart";
  for (const host of HOSTS) expect(await on(host, awake)).toBe("");
}

async function expectBack(): Promise<void> {
  await expectMembers("c1", cluster);
  expect(await etcdMemberObjects("c2")).toEqual(votes);
  expect(await kubectl("c3", "get configmap kept -o name")).toBe("configmap/kept");
  expect(await on("w2", "cat /var/kept")).toBe("kept");
  await expectNoChanges();
}

/** When these VMs last logged this on their hosts, in seconds since 1970. */
function timesOf(names: string[], text: string): Promise<number[]> {
  const timeOf = async (name: string): Promise<number> => {
    const log = `journalctl -q -u microvm@${name} -o short-unix | grep '${text} microvm@'`;
    return Number.parseFloat(await on(hypervisorOf(name), `${log} | tail -n 1`));
  };
  return Promise.all(names.map(timeOf));
}

soakTest("one up stops all members, the controllers last", async () => {
  await setSite(OFF);
  const text = await previewText();
  expect(text).toMatch(/without a drain[^]*2\. w1, w2 stop[^]*3\. c1, c2, c3 stop/);
  expect(text).not.toContain("drained");
  await up();
  await expectOff();
  const workers = await timesOf(cluster.workers, "Stopped");
  const controllers = await timesOf(cluster.controllers, "Stopping");
  expect(Math.max(...workers)).toBeLessThan(Math.min(...controllers));
  expect(await ok(program("drift"))).not.toContain("unreachable");
});

soakTest("it stays off and quiet after the reboot of a host, and after a commit", async () => {
  await reboot("hv1");
  commitObject("second");
  const text = await ok(pulumi("preview", "--expect-no-changes", STACK));
  expect(text).not.toMatch(/microvm:index:(?!Hypervisor)\w+ \([\w-]+\):$|does not answer/m);
  expect(await ok(program("status"))).toMatch(/^w1 .* worker +stopped$/m);
  await expectOff();
});

soakTest("a refresh changes nothing, and the change of an add-on is refused", async () => {
  await ok(pulumi("refresh", "--yes", STACK));
  await expectNoChanges();
  await setSite({ ...OFF, "gitops.seeds.gitea.values": { podLabels: { a: "b" } } });
  expect(await failingPreview()).toMatch(/gitea cannot change[^]*Remove cluster.running: false/);
});

soakTest("one up starts it with its data, and Flux applies the commit", async () => {
  await setSite();
  expect(await previewText()).toContain("1. c1, c2, c3, w1, w2 start with their data");
  await up();
  expect(await kubectl("c1", "get configmap second -o name")).toBe("configmap/second");
  await expectBack();
});

soakTest("without a quorum, the named up starts the controllers that are down", async () => {
  for (const name of ["c2", "c3"]) await on(hypervisorOf(name), `systemctl stop microvm@${name}`);
  const { stdout } = await pulumi("preview", STACK);
  expect(stdout).toContain("etcd is down or has no quorum");
  await up("--exclude", /--exclude '(.*)'/.exec(stdout)?.[1] ?? "");
  await expectBack();
});

async function killedAt(machine: string, text: string): Promise<void> {
  const gate = new Gate(machine);
  await gate.install();
  await killAt(gate, text);
  await gate.remove();
}

soakTest("a stop that was killed is taken back", async () => {
  await setSite(OFF);
  await killedAt("w1", "ending the containers");
  await setSite();
  await up();
  for (const name of cluster.workers) await on(name, "systemctl is-active k0s");
  await expectBack();
});

soakTest("a stop and a start go on after a kill at each step", async () => {
  await setSite(OFF);
  await killedAt("w1", "stopping k0s with its cluster");
  await killedAt("w2", "ending the containers");
  await killedAt("hv2", "stopping w2");
  await killedAt("hv1", "stopping c1");
  // The host ends that step. The plugin `kubernetes` fails if the API goes during its refresh.
  await until("c1 has stopped", 300, () =>
    on("hv1", 'test -z "$(systemctl list-units -q microvm@c1.*)"'),
  );
  await up();
  await expectOff();
  await expectNoChanges();
  await setSite();
  await killedAt("hv1", "starting c1");
  const started = Date.now();
  await up();
  const handled = "get kustomizations -A -o jsonpath={..lastHandledReconcileAt}";
  expect(Date.parse(await kubectl("c1", handled))).toBeGreaterThan(started);
  await expectBack();
});

soakTest("the host of two controllers reboots for a kernel in the up that stops them", async () => {
  const system = (rebootPolicy: string) => ({
    "hypervisors.hv1.system": { ...SYSTEM, rebootPolicy },
  });
  flake.write("hypervisor/start.sh", GOOD);
  await setSite(system("never"));
  await up();
  const boot = await bootId("hv1");
  flake.write("hypervisor/kernel", `lab kernel after the boot ${boot}\n`);
  await setSite(system("ifRequired"));
  expect(await previewText()).toMatch(/would lose its quorum[^]*cluster.running: false/);
  await setSite({ ...system("ifRequired"), ...OFF });
  expect(await previewText()).toMatch(/hv1: reboots.*its members are stopped$/m);
  await up();
  expect(await bootId("hv1")).not.toBe(boot);
  await expectOff();
  await expectNoChanges();
});

soakTest("another stack reboots a host and takes the memory, which the start checks", async () => {
  const shared = { "hypervisors.hv2.shared": true, "hypervisors.hv2.memory": undefined };
  const memory = `${Math.ceil((totalmem() / 2 ** 20) * 0.6)}MiB`;
  const large = { ...shared, "vms.w2.memory": memory };
  await setSite({ ...large, ...OFF });
  await up();
  const [other, stack] = [new SiteCopy(), `--stack=${STACK_NAME}-beside`];
  const boot = await bootId("hv2");
  flake.write("hypervisor/start.sh", GOOD);
  flake.write("hypervisor/kernel", `lab kernel after the boot ${boot}\n`);
  await other.set({
    ...shared,
    flake: flake.reference,
    "hypervisors.hv1": undefined,
    "hypervisors.hv2.system": { ...SYSTEM, rebootPolicy: "ifRequired" },
    vms: { beside: { hypervisor: "hv2", vcpu: 1, memory, ip: "198.18.0.71", running: false } },
  });
  await ok(pulumi("stack", "init", "--no-select", stack));
  try {
    await ok(pulumi("up", "--yes", "--skip-preview", `--config=site=${other.file}`, stack));
    expect(await bootId("hv2")).not.toBe(boot);
    await expectNoChanges();
    await setSite(large);
    expect(await failingPreview()).toMatch(/memory: the VMs need .*-beside/);
    await expectOff();
  } finally {
    await ok(pulumi("destroy", "--yes", "--skip-preview", "--remove", stack));
    rmSync(dirname(other.file), { recursive: true });
  }
  expect(await previewText()).toContain("start with their data");
});

soakTest("a stopped cluster is destroyed", async () => {
  await setSite(OFF);
  await up();
  await destroy();
  for (const host of HOSTS) expect(await leftOn(host)).toBe("");
});
