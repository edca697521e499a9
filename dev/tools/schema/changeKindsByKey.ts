/**
 * Each key of the site file, as a path, and the kind of change that an edit of it is. A path that
 * ends with `.*` is an entry of a map that is added or removed. A test compares the table with the
 * schema. Pure.
 */
import type { AddOnName } from "../../../src/contract/gitops";
import { HOST_CHECK_NAMES } from "../../../src/contract/names";
import type { KindName } from "../../../src/contract/changes/kinds";

type Rows = Readonly<Record<string, KindName>>;

/** The same keys under another path. */
function under(path: string, rows: Rows): Rows {
  return Object.fromEntries(Object.entries(rows).map(([key, kind]) => [`${path}.${key}`, kind]));
}

const NETWORK: Rows = { name: "card", cidr: "system", gateway: "system", nameservers: "system" };

const NAMED_NETWORK: Rows = {
  kind: "card",
  id: "hostNetwork",
  cidr: "networkAddresses",
  gateway: "networkAddresses",
  nameservers: "system",
  forward: "hostNetwork",
  allowFrom: "hostNetwork",
  advertise: "hostNetwork",
};

/** Keys of VMs and of profiles. */
const MACHINE: Rows = {
  vcpu: "hardware",
  memory: "hardware",
  memoryTarget: "memoryTarget",
  startTimeout: "nextRun",
  switchTimeout: "nextRun",
  volumeTimeout: "nextRun",
  updatePolicy: "updatePolicy",
  writableStore: "hardware",
  "tap.vhost": "vhost",
  "volumes.*": "disk",
  "volumes.*.size": "volumeSize",
  "volumes.*.fsType": "volumeFixed",
  "volumes.*.mountPoint": "system",
  "volumes.*.label": "volumeFixed",
  "volumes.*.image": "volumeFixed",
  "volumes.*.onDelete": "onDelete",
  "volumes.*.protect": "nextRun",
  "shares.*": "hardware",
  "shares.*.source": "hardware",
  "shares.*.mountPoint": "system",
  "shares.*.readOnly": "hardware",
  ...under("network", NETWORK),
};

const VM: Rows = {
  "volumes.*.wipe": "wipe",
  hypervisor: "move",
  profile: "varies",
  count: "vm",
  without: "vm",
  ip: "address",
  mac: "hardware",
  vsockCid: "hardware",
  pciDevices: "devices",
  hostName: "hostName",
  role: "system",
  "labels.*": "node",
  taints: "node",
  running: "running",
  restart: "restart",
  import: "varies",
  protect: "nextRun",
  renamedFrom: "name",
  movedFrom: "movedFrom",
};

const ENDPOINT: Rows = { port: "access", user: "access", hostKey: "access", jumpHost: "access" };

const HYPERVISOR: Rows = {
  address: "access",
  ...under("ssh", ENDPOINT),
  nic: "hostNetwork",
  bridge: "bridge",
  hostIp: "hostAddress",
  gateway: "hostNetwork",
  "bonds.*": "hostNetwork",
  ...under("bonds.*", { nics: "hostNetwork", mode: "hostNetwork" }),
  "networks.*": "hostNetwork",
  ...under("networks.*", {
    nic: "hostNetwork",
    bridge: "card",
    hostIp: "hostNetwork",
    gateway: "hostNetwork",
  }),
  memory: "nextRun",
  disk: "nextRun",
  build: "nextRun",
  parallelism: "nextRun",
  shared: "claim",
  reserve: "claim",
  buildTimeout: "nextRun",
  waitTimeout: "nextRun",
  ...under("checks", Object.fromEntries(HOST_CHECK_NAMES.map((check) => [check, "nextRun"]))),
  "checks.address": "nextRun",
  maintenance: "nextRun",
  forget: "forget",
  renamedFrom: "hostRename",
  system: "hostSystem",
  "system.rebootPolicy": "reboot",
  "system.confirmTimeout": "nextRun",
  "system.switchTimeout": "nextRun",
  "system.bootTimeout": "nextRun",
  "system.allowLockOut": "nextRun",
};

const CLUSTER: Rows = {
  name: "clusterFixed",
  k0sVersion: "system",
  "api.endpoint": "k0sConfiguration",
  "api.sans": "k0sConfiguration",
  "api.virtualIp": "k0sConfiguration",
  "api.virtualRouterId": "k0sConfiguration",
  "network.pods": "clusterFixed",
  "network.services": "clusterFixed",
  loadBalancer: "announcements",
  "loadBalancer.range": "serviceAddresses",
  "loadBalancer.addresses.*": "serviceAddresses",
  nodeLocalLoadBalancing: "clusterFixed",
  caFingerprint: "nextRun",
  running: "clusterRunning",
  maxUnavailable: "nextRun",
  "drain.timeout": "nextRun",
  "drain.localStorage": "nextRun",
  "drain.unmanagedPods": "nextRun",
  "mirrors.*": "mirrors",
  podFirewall: "podFirewall",
  retainVolumes: "retention",
  backup: "backup",
  "backup.recipients": "backup",
  "backup.keep": "backup",
  "backup.schedule": "backup",
  "backup.bucket": "bucket",
  "backup.region": "bucketSettings",
  "backup.ca": "bucketSettings",
  "backup.pvcSchedule": "bucketSettings",
  "backup.checkSchedule": "bucketSettings",
  "backup.checkDays": "bucketSettings",
  "backup.retention": "bucketSettings",
  "backup.retention.last": "bucketSettings",
  "backup.retention.hourly": "bucketSettings",
  "backup.retention.daily": "bucketSettings",
  "backup.retention.weekly": "bucketSettings",
  "backup.retention.monthly": "bucketSettings",
  "backup.retention.yearly": "bucketSettings",
  "backup.appendOnly": "bucketSettings",
  "backup.excludeNamespaces": "bucketSettings",
};

const SEED_KEYS = [
  "skip",
  "helmRelease",
  "helmReleases",
  "chart.repository",
  "chart.name",
  "chart.version",
  "namespace",
  "releaseName",
  "values.*",
  "firstValues.*",
  "releases",
];

const OF_GITEA = SEED_KEYS.filter((key) => !/^(helmRelease|firstValues)/.test(key));

const seed = (name: AddOnName, kind: KindName = "addOn", keys = SEED_KEYS): Rows => ({
  [`seeds.${name}`]: kind,
  ...under(`seeds.${name}`, Object.fromEntries(keys.map((key) => [key, kind]))),
  [`seeds.${name}.timeout`]: "nextRun",
});

const GITOPS: Rows = {
  tree: "fluxSource",
  path: "fluxSource",
  branch: "fluxSource",
  repository: "fluxSource",
  "settings.*": "fluxSource",
  "flux.manifests": "addOn",
  "flux.bootstrap": "fluxSource",
  ...seed("cilium"),
  ...seed("openebs"),
  ...seed("rookCeph"),
  ...seed("gitea", "gitServer", OF_GITEA),
  "seeds.rookCeph.osds": "nextRun",
  "seeds.gitea.node": "gitServer",
};

export const CHANGE_KIND_BY_SITE_KEY: Rows = {
  flake: "varies",
  onDestroy: "onDelete",
  copies: "varies",
  "copies.count": "nextRun",
  "copies.addressStep": "address",
  "copies.addresses.*": "fluxSource",
  "copies.lifetime": "nextRun",
  "ssh.user": "access",
  "ssh.port": "access",
  "ssh.agent": "access",
  "ssh.identityFiles": "access",
  "ssh.operatorKeys": "system",
  "ssh.jumpHosts.*": "access",
  "ssh.jumpHosts.*.address": "access",
  ...under("ssh.jumpHosts.*", ENDPOINT),
  ...under("network", NETWORK),
  "networks.*": "varies",
  ...under("networks.*", NAMED_NETWORK),
  cluster: "varies",
  ...under("cluster", CLUSTER),
  gitops: "varies",
  ...under("gitops", GITOPS),
  "profiles.*": "varies",
  ...under("profiles.*", MACHINE),
  "hypervisors.*": "hypervisor",
  ...under("hypervisors.*", HYPERVISOR),
  "vms.*": "vm",
  ...under("vms.*", { ...VM, ...MACHINE }),
};
