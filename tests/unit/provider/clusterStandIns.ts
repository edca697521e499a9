/** Stand-ins for a guest with k0s, and what tests of the cluster's members share. */
import { asRead } from "../../../src/base/reading";
import { readEtcdAlarms } from "../../../src/clients/k0s/etcdAlarms";
import type { Call } from "../../../src/clients/host/operation";
import { clusterConfigSchema } from "../../../src/contract/resources/config";
import type { KubeletRegistration } from "../../../src/clients/k0s/registration";
import type { ClusterConfig } from "../../../src/contract/resources/config";
import type { K0sGuestApi, K0sFacts } from "../../../src/clients/k0s/k0sGuest";
import type { AnnotationPatch, KubeApi } from "../../../src/clients/kube/client";
import type { EtcdMember, KubeNode, KubeLabels, Pod } from "../../../src/clients/kube/objects";
import type { ObservedMember } from "../../../src/clients/k0s/members";
import type { K0sState } from "../../../src/clients/k0s/observed";
import { ProviderError } from "../../../src/base/errors";
import type { Limits } from "../../../src/base/wait";
import type { ImagePull } from "../../../src/clients/kube/imagePulls";
import type { MemberAccess } from "../../../src/provider/rollout/gate";
import { inputs } from "../../../src/contract/resources/k0sNode";
import type { Inputs } from "../../../src/provider/resources/k0sNode/state";
import { identity } from "../clients/kube/apiServer";
import { FakeApi } from "../clients/kube/fakeApi";
import { MemberRollout } from "../../../src/provider/rollout/rollout";

export const EMPTY: K0sFacts = {
  role: "worker",
  cluster: "production",
  unit: "inactive",
  hasData: false,
  token: "none",
  stopped: undefined,
  stoppedVersion: undefined,
  isRestored: false,
  record: undefined,
  taints: undefined,
  labels: undefined,
  caFingerprint: undefined,
  caExpires: undefined,
  identity: undefined,
  apiCertificate: undefined,
  certificatesExpire: undefined,
  version: undefined,
  isApiReady: false,
  etcdMembers: undefined,
  etcdAlarms: asRead([]),
};

export const pod = (name: string, more: Partial<Pod> = {}): Pod => ({
  namespace: "default",
  name,
  uid: name,
  labels: { app: "web" },
  isFinished: false,
  isReady: true,
  isTerminating: false,
  isMirror: false,
  isSystemCritical: false,
  controller: "ReplicaSet",
  emptyDirs: [],
  tolerations: [],
  ...more,
});

export function node(name: string, more: Partial<KubeNode> = {}): KubeNode {
  return {
    name,
    isReady: true,
    isUnschedulable: false,
    labels: {},
    annotations: {},
    taints: [],
    addresses: [],
    resourceVersion: "1",
    version: "v1.36.3+k0s",
    ...more,
  };
}

export function etcdMember(name: string, more: Partial<EtcdMember> = {}): EtcdMember {
  return {
    name,
    annotations: {},
    peerAddress: "",
    memberId: `id-${name}`,
    isJoined: true,
    isLeaving: false,
    message: "",
    ...more,
  };
}

export function observedOf(nodes: KubeNode[], etcd: EtcdMember[], answering: string[]): K0sState {
  return {
    nodes: new Map(nodes.map((one) => [one.name, one])),
    etcd: new Map(etcd.map((one) => [one.name, one])),
    answering: new Set(answering),
    certificates: new Map(),
  };
}

export class GuestStandIn implements K0sGuestApi {
  /** What was done, in order. */
  readonly done: string[] = [];
  reads = 0;
  offset = 0;
  /** The guest does not answer. */
  isSilent = false;
  /** Called after each step, to change the facts. */
  after: (step: string) => void = () => undefined;

  constructor(
    readonly name: string,
    public facts: K0sFacts,
  ) {}

  async read(): Promise<K0sFacts> {
    await Promise.resolve();
    this.reads += 1;
    if (!this.isSilent) return this.facts;
    throw new ProviderError("unreachable", `${this.name}: no answer`);
  }
  readAgain = (): Promise<K0sFacts> => this.read();
  clockOffset = (): Promise<number> => Promise.resolve(this.offset);
  found = (): Promise<K0sFacts> => this.step("found");
  resume = (): Promise<K0sFacts> => this.step("resume");
  join = (_call: object, { token }: { token: string }): Promise<K0sFacts> =>
    this.step(`join ${token}`.trim());
  setAside = (): Promise<K0sFacts> => this.step("set aside");
  setControlPlaneAside = (): Promise<K0sFacts> => this.step("set the control plane aside");
  stopAndForbidStart = (_call: object, reason: string): Promise<K0sFacts> =>
    this.step(`stop: ${reason}`);
  stopWithCluster = (): Promise<K0sFacts> => this.step("stop with the cluster");
  endStorageClients = (): Promise<void> => this.step("end the clients").then(() => undefined);
  endContainers = (): Promise<void> => this.step("end the containers").then(() => undefined);
  endMembership = (): Promise<K0sFacts> => this.step("end k0s and its containers");

  refuseOtherOwner = () => Promise.resolve();
  status = () => Promise.resolve("{}");
  recordedMembers = () => Promise.resolve(this.facts.etcdMembers);

  async ensureIdentity() {
    await this.step("ensure identity");
  }
  async ensureRegistration(_call: object, wanted: KubeletRegistration) {
    for (const list of ["taints", "labels"] as const) {
      if (wanted[list] === (this.facts[list] ?? "")) continue;
      this.facts = { ...this.facts, [list]: wanted[list] };
      await this.step(`${list} ${wanted[list]}`);
    }
  }
  async readIdentity() {
    const { hasData, identity: own } = await this.read();
    if (own !== undefined) await this.step("present identity");
    return { hasData, identity: own && { ...identity, expires: own.expires } };
  }
  async mintToken(_call: object, role: string, member: string): Promise<string> {
    await this.step(`mint ${role} ${member}`);
    return "TOKEN";
  }
  async invalidateTokens({ signal }: Limits, member: string): Promise<void> {
    if (signal.aborted) throw new ProviderError("cancelled", `${this.name}: cancelled`);
    await this.step(`invalidate ${member}`);
  }
  async retireToken(): Promise<void> {
    await this.step("retire token");
  }
  async backUp(): Promise<void> {
    await this.step("back up");
  }
  async restore(): Promise<void> {
    await this.step("restore");
  }
  async endRestore(): Promise<void> {
    await this.step("end the restore");
  }
  async restart(): Promise<void> {
    await this.step("restart");
  }
  async etcdLeave(_call: object, peerAddress: string): Promise<void> {
    await this.step(`etcd leave ${peerAddress}`);
  }

  private async step(what: string): Promise<K0sFacts> {
    await Promise.resolve();
    this.done.push(what);
    this.after(what);
    return this.facts;
  }
}

/** As a merge patch does it. */
function merged(before: KubeLabels, change: AnnotationPatch = {}): KubeLabels {
  const all = Object.entries({ ...before, ...change });
  return Object.fromEntries(
    all.flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])),
  );
}

/** What a patch with this `unschedulable` does to a node. */
function verbOf(unschedulable: boolean | undefined): string {
  if (unschedulable === undefined) return "patch";
  return unschedulable ? "cordon" : "uncordon";
}

/** A cluster that tests change by hand. `done`: the calls that change something. */
export class ClusterStandIn implements MemberAccess {
  readonly done: string[] = [];
  readonly config: ClusterConfig = clusterConfigSchema.parse({
    name: "production",
    members: {},
    drain: {},
  });
  readonly rollout = new MemberRollout(this.config, 0);
  pods: Pod[] = [];
  pulls: ImagePull[] = [];
  /** Of the leases of kubelets. */
  renewals = 0;
  /** Called after each change. */
  after: (call: string) => void = () => undefined;

  constructor(
    public observed: K0sState,
    public healthy: ObservedMember[],
    readonly controller: GuestStandIn,
  ) {}

  identity = () => Promise.resolve(identity);
  login = this.identity;
  observe = () => Promise.resolve(this.observed);
  observeAgain = () => Promise.resolve(this.observed);
  members = () => Promise.resolve(this.healthy);
  survivor = () => Promise.resolve(this.controller);
  etcdAlarms = async (call: Call, isAnew = false) =>
    readEtcdAlarms(call, {
      controllers: [await this.survivor()],
      caFingerprint: undefined,
      isAnew,
    });
  forget = () => undefined;
  imagePulls = () => Promise.resolve(this.pulls);
  api = () => Promise.resolve(this.kube);
  /** The cluster has no volumes. */
  objects = (limits: Limits) => new FakeApi().objects(limits);

  readonly kube: KubeApi = {
    listNodes: () => Promise.resolve([...this.observed.nodes.values()]),
    patchNode: async (name, { unschedulable, annotations }) => {
      await this.call(`${verbOf(unschedulable)} ${name}`);
      const before = this.observed.nodes.get(name) ?? node(name);
      const isUnschedulable = unschedulable ?? before.isUnschedulable;
      return { ...before, isUnschedulable, annotations: merged(before.annotations, annotations) };
    },
    deleteNode: (name) => this.call(`delete node ${name}`),
    annotateEtcdMember: async (name, annotations) => {
      await this.call(`annotate ${name}`);
      const before = this.observed.etcd.get(name) ?? etcdMember(name);
      const after = { ...before, annotations: merged(before.annotations, annotations) };
      this.observed = { ...this.observed, etcd: new Map(this.observed.etcd).set(name, after) };
    },
    setLeave: (name, leave) => this.call(`leave ${name} ${String(leave)}`),
    deleteEtcdMember: (name) => this.call(`delete etcd member ${name}`),
    deleteControlNode: (name) => this.call(`delete control node ${name}`),
    kubeletRenewal: () => Promise.resolve(String(this.renewals++)),
    workingDuties: () => Promise.resolve([]),
    resetNetworkProbe: () => Promise.resolve(),
    listPods: () => Promise.resolve(this.pods),
    listBudgets: () => Promise.resolve([]),
    listVolumes: () => Promise.resolve([]),
    listDeletedPvcs: () => Promise.resolve([]),
    retainVolumesHeldOn: () => Promise.resolve([]),
    askForReplacement: () => Promise.resolve({ verdict: "admitted" }),
    listObjects: () => Promise.resolve([]),
    listPodWebhooks: () => Promise.resolve([]),
    namespaceLabels: () => Promise.resolve(new Map()),
    listBalancedServices: () => Promise.resolve([]),
    excludesStoppingNodes: () => Promise.resolve(false),
    evict: ({ name }) => {
      this.pods = this.pods.filter((pod) => pod.name !== name);
      return this.call(`evict ${name}`);
    },
  };

  private async call(what: string): Promise<void> {
    await Promise.resolve();
    this.done.push(what);
    this.after(what);
  }
}

/** A member as `ClusterClient.members` has it. */
export const member = (name: string, more: Partial<ObservedMember> = {}): ObservedMember => ({
  name,
  role: "controller",
  etcd: "voter",
  isHealthy: true,
  hasLostData: false,
  runs: undefined,
  ...more,
});

/** The inputs of a `K0sNode`: a worker, if nothing else is said. */
export function wantedOf(name: string, more: Partial<Inputs> = {}): Inputs {
  return inputs.parse({
    host: "h",
    machineId: "0123456789abcdef0123456789abcdef",
    name,
    hostName: name,
    address: "198.18.0.31",
    role: "worker",
    cluster: "production",
    closure: `/nix/store/${"0".repeat(32)}-system`,
    k0sUnit: "u",
    k0sVersion: "1.36.3+k0s.2",
    ...more,
  });
}
