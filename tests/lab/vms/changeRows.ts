/** The changes of vms/changes.test.ts: one of each key of the site. */
import type { VmEffect, VmState } from "../../../src/contract/changes/effects";
import type { KindName } from "../../../src/contract/changes/kinds";
import { CHANGE_KIND_BY_SITE_KEY } from "../../../dev/tools/schema/changeKindsByKey";
import { labSite } from "../site";

export type Changes = Record<string, unknown>;

export interface Row {
  key: string;
  also?: string[];
  /** The state of kw1 at the change. Default: running. */
  vm?: Exclude<VmState, "imported" | "startFailed">;
  /** What the site says before and after, besides the change. */
  given?: Changes;
  change: Changes;
  /** Where the table says `varies`, or kw1 lacks what the effect takes. */
  expected?: VmEffect;
  /** k0s does not go back to an older version. */
  isFinal?: true;
}

const vms = (changes: Changes): Changes =>
  Object.fromEntries(Object.entries(changes).map(([key, value]) => [`vms.kw1.${key}`, value]));
const VOLUME = "vms.kw1.volumes";
const VAR = { size: "64MiB", mountPoint: "/var/lib/data" };
const SPARE = { size: "16MiB", mountPoint: "/srv/spare", onDelete: "delete" };
const spare = (more: Changes = {}): Changes => ({
  [VOLUME]: { var: VAR, spare: { ...SPARE, ...more } },
});
const share = (more: Changes = {}): Changes => ({
  "vms.kw1.shares": { data: { source: "/srv/shared", mountPoint: "/srv/data", ...more } },
});
const WORKER = { vcpu: 1, memory: "192MiB", volumes: { var: VAR } };
const KEY =
  "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKf0p0sF5yYv8u6e1l6hUe1m7m1v8m0mY4s8f3c1o2aB somebody";
/** The operator key of the lab's site, and another key. */
export const OPERATOR_KEYS = [labSite().getIn(["ssh", "operatorKeys", 0]), KEY];
const NAMESERVER = { nameservers: ["198.18.0.53"] };

/**
 * One row for each kind of change and each way in which it takes effect. Keys of one kind share a
 * row. microVmUpdate.test.ts has each kind in each state of a VM.
 */
export const ROWS: readonly Row[] = [
  { key: "vms.*.ip", change: vms({ ip: "198.18.0.33" }) },
  {
    key: "vms.*.network.nameservers",
    also: ["vms.*.network.gateway", "vms.*.network.cidr"],
    vm: "switchedLive",
    change: vms({ network: { ...NAMESERVER, gateway: "198.18.0.12", cidr: "198.18.0.0/16" } }),
  },
  { key: "vms.*.hostName", change: vms({ hostName: "other" }) },
  settings(["hardware"], vms({ memory: "208MiB", vcpu: 2, vsockCid: 31, writableStore: true })),
  { key: "vms.*.mac", change: vms({ mac: "02:00:00:00:00:3f" }) },
  { key: "vms.*.role", change: vms({ role: undefined }) },
  { key: "vms.*.running", vm: "stopped", change: vms({ running: true, ip: "198.18.0.33" }) },
  { key: "vms.*.volumes.*", change: spare() },
  {
    key: "vms.*.volumes.*.mountPoint",
    also: ["vms.*.shares.*.mountPoint"],
    given: { ...spare(), ...share() },
    change: { ...spare({ mountPoint: "/srv/elsewhere" }), ...share({ mountPoint: "/srv/b" }) },
  },
  {
    key: "vms.*.shares.*.source",
    also: ["vms.*.shares.*", "vms.*.shares.*.readOnly"],
    given: { ...spare(), ...share() },
    change: share({ source: "/srv/shared/b", readOnly: true }),
  },
  {
    key: "vms.*.volumes.*.onDelete",
    also: ["vms.*.volumes.*.protect", "vms.*.import", "profiles.*"],
    change: {
      [VOLUME]: { var: { ...VAR, onDelete: "trash", protect: true } },
      "vms.kw1.import": true,
      "profiles.other": WORKER,
    },
  },
  {
    key: "vms.*.profile",
    given: { "profiles.other": { ...WORKER, network: NAMESERVER } },
    change: vms({ profile: "other" }),
    expected: "live",
  },
  {
    key: "network.nameservers",
    also: ["network.gateway", "network.cidr"],
    change: {
      "network.nameservers": NAMESERVER.nameservers,
      "network.gateway": "198.18.0.9",
      "network.cidr": "198.18.0.0/16",
    },
  },
  { key: "hypervisors.*.hostIp", change: { "hypervisors.hv1.hostIp": "198.18.0.11/16" } },
  {
    key: "hypervisors.*.bridge",
    change: { "hypervisors.hv1.bridge": "br9", "hypervisors.hv1.nic": "eno9" },
  },
  {
    key: "cluster",
    change: {
      cluster: undefined,
      gitops: undefined,
      "vms.kc1.role": undefined,
      "vms.kw1.role": undefined,
      "vms.kw2.role": undefined,
    },
    expected: "live",
  },
  {
    // kw1 is a worker.
    ...settings(["k0sConfiguration"], {
      "cluster.api.endpoint": "k8s.example.org",
      "cluster.api.sans": ["more.example.org"],
      "cluster.api.virtualIp": "198.18.0.20",
      "cluster.api.virtualRouterId": 51,
    }),
    expected: "nothing",
  },
  {
    // kw1 is a worker.
    key: "cluster.backup",
    also: ["recipients", "keep", "schedule"].map((key) => `cluster.backup.${key}`),
    change: { "cluster.backup": { recipients: [KEY], keep: 3, schedule: "daily" } },
    expected: "nothing",
  },
  settings(["clusterFixed"], {
    "cluster.name": "other",
    "cluster.network.pods": "10.32.0.0/16",
    "cluster.network.services": "10.64.0.0/16",
    "cluster.nodeLocalLoadBalancing": false,
  }),
  settings(["nextRun"], {
    "cluster.caFingerprint": "ab".repeat(32),
    "cluster.maxUnavailable": 2,
    "cluster.drain.timeout": "5m",
    "cluster.drain.localStorage": "refuse",
    "cluster.drain.unmanagedPods": "delete",
  }),
  {
    key: "vms.*.labels.*",
    also: ["vms.*.taints"],
    change: vms({ labels: { "example.org/disk": "nvme" }, taints: ["a:NoSchedule"] }),
  },
  // The last row with a cluster: k0s never goes back.
  { key: "cluster.k0sVersion", change: { "cluster.k0sVersion": "1.37" }, isFinal: true },
  settings(["nextRun", "access", "updatePolicy", "claim"], {
    "hypervisors.hv1.shared": true,
    "hypervisors.hv1.build": "host",
    "ssh.user": "root",
    "ssh.port": 22,
    "ssh.agent": true,
    "ssh.identityFiles": ["~/.ssh/id_of_nobody"],
    "hypervisors.hv1.ssh.user": "root",
    "hypervisors.hv1.ssh.port": 22,
    "hypervisors.hv1.memory": "3GiB",
    "hypervisors.hv1.reserve": "1GiB",
    "hypervisors.hv1.disk": "5GiB",
    "hypervisors.hv1.parallelism": 2,
    "hypervisors.hv1.buildTimeout": "3h",
    "hypervisors.hv1.waitTimeout": "5h",
    "vms.kw1.updatePolicy": "onNextBoot",
    "vms.kw1.protect": true,
    "vms.kw1.startTimeout": "5m",
    "vms.kw1.switchTimeout": "5m",
    "vms.kw1.volumeTimeout": "5h",
    "hypervisors.hv1.checks.kvm": "off",
    "hypervisors.hv1.checks.libvirtd": "off",
    "hypervisors.hv1.checks.bridge": "off",
    "hypervisors.hv1.checks.units": "off",
    "hypervisors.hv1.checks.nix": "off",
    "hypervisors.hv1.checks.clock": "off",
    "hypervisors.hv1.checks.memory": "off",
    "hypervisors.hv1.checks.disk": "off",
    "hypervisors.hv1.checks.address": "off",
  }),
];

/** Keys with the same effect, all changed at once. */
function settings(kinds: readonly KindName[], change: Changes): Row {
  const [key = "", ...also] = Object.keys(change).map((path) =>
    path.replace(/\.(kw1|hv1)\./, ".*."),
  );
  for (const one of [key, ...also]) expect(kinds).toContain(CHANGE_KIND_BY_SITE_KEY[one]);
  return { key, also, change };
}
