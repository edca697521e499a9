/**
 * A site in memory that knows the truth: which VMs are its own, and where each write is. It has a
 * controller and two workers on two or three hosts, a bucket, and each state that it ever had.
 * A write is a number; that of an abandoned cluster is negative. Times are milliseconds.
 */
import { pvcTitle } from "../../../../../../src/clients/kube/volumes";
import type { DataSource } from "../../../../../../src/pvcs/contract/owedData";
import type { PlannedData, RecoveryRecord } from "../../../../../../src/recovery/contract/recovery";
import { makeVmIdentity, parseVmMarks } from "../../../../../../src/recovery/contract/vmMarks";
import type { VmIdentity } from "../../../../../../src/recovery/contract/vmMarks";
import type { Dice } from "./dice";
import { Repository } from "./repository";
import type { Attempt, Ending, Snapshot } from "./repository";

export const NODES = ["kw1", "kw2"] as const;
export const VMS = ["kc1", ...NODES] as const;
export type Node = (typeof NODES)[number];
export type VmName = (typeof VMS)[number];
export const CLAIMS = ["shop/db-0", "shop/db-1", "shop/cache", "wiki/of-chart"];
export const UNSTATED = "wiki/of-chart";
const WITHOUT_BACKUPS = "shop/cache";
const BACKUPS_ON_HOST = 3;
const YEAR = 365 * 24 * 3_600_000;

export interface Binding {
  pvc: string;
  name: string;
  node: Node;
  since: number;
  isChosen: boolean;
  generation: number;
  restoredFrom?: string | undefined;
}

/** The record of an owed claim. The claim is not bound meanwhile, so its app does not run. */
export interface Wait {
  source: DataSource;
  former?: Binding | undefined;
  filled?: string | undefined;
}

export interface Cluster {
  /** It stands for the CA too. */
  uid: string;
  /** When it was founded or restored. */
  began: number;
  isRestored: boolean;
  /** The name of the backup that it was restored from. */
  origin?: string | undefined;
  marks: string;
  /** What backs up its claims. Only an early wrapper of K8up backs up a replaced volume. */
  backups: "agent" | "K8up" | "early K8up";
  bound: Map<string, Binding>;
  /** The highest generation that a command has noted on one of its volumes. */
  highestNoted: number;
  /** Volume -> its former claim. */
  released: Map<string, string>;
  waits: Map<string, Wait>;
}

export interface ClusterBackup {
  name: string;
  made: number;
  cluster: Cluster;
  /** Whether its cluster was the site's then. */
  isReal: boolean;
}

export interface Vm {
  name: VmName;
  host: Host;
  /** When it became the site's VM. Only the rules know that. */
  born: number;
  /** When its files were made on this host, by the true time. */
  filesMade: number;
  /** When they were last copied without their times. */
  filesCopied?: number;
  /** In its records. Undefined until the present release has deployed it. */
  identity?: VmIdentity | undefined;
  /** Its image is gone, and its records are there. */
  isImageLost?: boolean;
  /** Undefined while it runs. */
  stopped?: number | undefined;
  startsWithHost: boolean;
  /** The writes in each directory, by its volume. */
  disk: Map<string, number[]>;
  /** Only of a controller. */
  cluster?: Cluster;
}

export type Machines = Partial<Record<VmName, Vm>>;

export interface Host {
  name: string;
  machineId: string;
  isReachable: boolean;
  isForgotten: boolean;
  hasRecords: boolean;
  /** How far its clock is ahead. */
  skew: number;
  vms: Machines;
  marks: string;
  backups: ClusterBackup[];
  record?: RecoveryRecord | undefined;
}

export interface State {
  written: number;
  /** Host -> its machine ID. */
  hosts: Record<string, string>;
  vms: Partial<Record<VmName, { host: string; since: number; identity?: VmIdentity }>>;
  uid: string;
}

export const namespaceOf = (claim: string) => claim.split("/")[0];
export const iso = (time: number) => new Date(time).toISOString();
export const copyOf = (cluster: Cluster): Cluster => ({
  ...cluster,
  bound: new Map(cluster.bound),
  released: new Map(cluster.released),
  waits: new Map(cluster.waits),
});

export class World {
  now = Date.UTC(2027, 0, 1);
  private count = 0;
  /** Its VMs have no identities. */
  hasEarlierRelease: boolean;
  /** The earlier release leaves marks with times. One before it has left none. */
  readonly hasEarlierMarks: boolean;
  /** VM ID -> when that VM became the site's. */
  readonly births = new Map<string, number>();
  readonly hosts: Host[];
  /** The site's own VMs. */
  readonly vms: Record<VmName, Vm>;
  cluster: Cluster;
  /** The present one is the last. */
  readonly states: State[] = [];
  readonly git = new Map<string, Node>();
  readonly repository = new Repository();
  readonly snapshots = this.repository.snapshots;
  readonly bucket: ClusterBackup[] = [];
  /** Claim -> volume -> what the real app has last seen there. The user has not given it up. */
  readonly owed = new Map<string, Map<string, number[]>>();
  /** The volumes that an earlier release has let start empty, and has not replaced. */
  readonly startedEmpty = new Set<string>();
  /** The VMs of the last rehearsal of `recover`. */
  rehearsal: Machines | undefined;
  /** The share of the backups of K8up that get no receipt. */
  private readonly withoutReceipt: number;

  constructor(private readonly dice: Dice) {
    this.hasEarlierRelease = dice.chance(0.4);
    this.hasEarlierMarks = dice.chance(0.5);
    this.withoutReceipt = dice.pick([0, 0, 0, 0.1, 0.5]);
    const names = dice.chance(0.6) ? ["hv1", "hv2"] : ["hv1", "hv2", "hv3"];
    this.hosts = names.map((name) => this.newHost(name));
    const make = (name: VmName) => this.makeVm(name, dice.pick(this.hosts));
    this.vms = { kc1: make("kc1"), kw1: make("kw1"), kw2: make("kw2") };
    this.cluster = this.beginCluster();
    this.deploy();
  }

  tick(minutes = 2) {
    return (this.now += minutes * 60_000);
  }

  get openHosts() {
    return this.hosts.filter(({ isForgotten }) => !isForgotten);
  }

  isOwn(vm: Vm) {
    return this.vms[vm.name] === vm;
  }

  newHost(name: string): Host {
    return {
      name,
      machineId: String(++this.count),
      isReachable: true,
      isForgotten: false,
      hasRecords: false,
      skew: this.dice.pick([0, 0, 0, 0, 0, 0, -YEAR, YEAR]),
      vms: {},
      marks: "",
      backups: [],
      record: undefined,
    };
  }

  installAgain(host: Host) {
    Object.assign(host, this.newHost(host.name));
  }

  readonly drawVmId = () => {
    const vmId = (++this.count).toString(16);
    this.births.set(vmId, this.tick());
    return { vmId, since: this.now / 1000 };
  };

  /** It takes the place of a namesake on that host. */
  makeVm(name: VmName, host: Host): Vm {
    const born = this.tick();
    const vm: Vm = { name, host, born, filesMade: born, startsWithHost: true, disk: new Map() };
    host.vms[name] = vm;
    this.identify(vm, true);
    return vm;
  }

  /** As `chooseVmIdentity` of the provider. All VMs but the first three are made by a recovery. */
  private identify(vm: Vm, isNew: boolean) {
    if (this.hasEarlierRelease || vm.identity !== undefined) return;
    const others = this.openHosts.flatMap((host) => [
      ...parseVmMarks(host.marks).filter((mark) => mark.vm === vm.name),
      ...listVms(host).filter((one) => one.name === vm.name && one !== vm),
    ]);
    const known = others.map(({ identity }) => (isNew ? identity : undefined));
    const isBlind = isNew && known.length === 0 && this.states.length > 0;
    vm.identity = makeVmIdentity(isBlind ? [undefined] : known, this.drawVmId());
    this.births.set(vm.identity.vmId, vm.born);
  }

  /** The copies of its images are new files. */
  move(vm: Vm, host: Host) {
    vm.host.vms[vm.name] = undefined;
    host.vms[vm.name] = Object.assign(vm, { host, filesMade: this.tick() });
    const state = this.states.at(-1);
    const since = state?.vms[vm.name]?.since ?? this.now;
    this.deploy(
      state && { ...state, vms: { ...state.vms, [vm.name]: { host: host.name, since } } },
    );
  }

  /** `cp -a` to another disk. With `cp -r`, the files also lose the time of their last write. */
  copyFiles(host: Host, keepsTimes: boolean) {
    for (const vm of listVms(host)) {
      vm.filesMade = this.tick();
      if (!keepsTimes) vm.filesCopied = this.now;
    }
  }

  loseImage(vm: Vm) {
    this.stop(vm, false);
    Object.assign(vm, { isImageLost: true, disk: new Map() });
  }

  stop(vm: Vm, isForGood: boolean) {
    vm.stopped ??= this.tick();
    if (isForGood) vm.startsWithHost = false;
  }

  /** Founds or restores the site's cluster. */
  beginCluster(backup?: ClusterBackup) {
    const cluster: Cluster = {
      uid: `uid-${++this.count}`,
      marks: "",
      backups: this.hasEarlierRelease ? "early K8up" : "agent",
      bound: new Map(),
      highestNoted: 0,
      released: new Map(),
      waits: new Map(),
      ...(backup && copyOf(backup.cluster)),
      began: this.tick(),
      isRestored: backup !== undefined,
      origin: backup?.name,
    };
    return (this.cluster = this.vms.kc1.cluster = cluster);
  }

  /** What `up` does to the VMs. A VM that the former state has on its host keeps its entry. */
  deploy(former?: State) {
    const state: State = { written: this.tick(), hosts: {}, vms: {}, uid: this.cluster.uid };
    for (const host of this.openHosts) {
      host.hasRecords = true;
      state.hosts[host.name] = host.machineId;
    }
    for (const vm of Object.values(this.vms)) {
      vm.stopped = undefined;
      vm.startsWithHost = true;
      this.identify(vm, false);
      const known = former?.vms[vm.name];
      const host = vm.host.name;
      const since = known?.host === host ? known.since : this.now;
      state.vms[vm.name] = { host, since, identity: vm.identity };
    }
    this.states.push(state);
  }

  private clusterOf(machines: Machines) {
    return machines === this.vms ? this.cluster : machines.kc1?.cluster;
  }

  /** Undefined if the claim has no volume, or if its directory is lost. */
  dataOf(claim: string, machines: Machines = this.vms) {
    const binding = this.clusterOf(machines)?.bound.get(claim);
    return binding && machines[binding.node]?.disk.get(binding.name);
  }

  /** What an `up`, Flux and the provisioner do. Returns the claims that start empty. */
  reconcile(erases = false) {
    this.storePlannedData();
    for (const [claim, { name, node }] of this.cluster.bound) {
      if (this.git.has(claim)) continue;
      this.cluster.bound.delete(claim);
      if (erases) this.vms[node].disk.delete(name);
      else this.cluster.released.set(name, claim);
    }
    const { bound, waits } = this.cluster;
    const made = [...this.git.keys()].filter((claim) => !bound.has(claim) && !waits.has(claim));
    for (const claim of made) this.provision(claim, false);
    return made;
  }

  /** As recovery/provider/plannedData.ts. */
  storePlannedData() {
    const { bound, waits } = this.cluster;
    const record = this.openHosts.find((host) => host.record)?.record;
    if (record === undefined || this.vms.kc1.host.record === undefined) return;
    for (const one of record.owed) {
      const claim = pvcTitle(one.claim);
      const isAsSeen = [undefined, one.seenVolume].includes(bound.get(claim)?.name);
      if (waits.has(claim) ? one.wasOwed : isAsSeen) this.owe(claim, one);
    }
    for (const host of this.openHosts) host.record = { ...record, owed: [] };
  }

  /** Stores the record, and takes its volume from the claim. */
  owe(claim: string, { source, filled }: Pick<PlannedData, "source" | "filled">) {
    const { bound, released, waits } = this.cluster;
    const former = waits.get(claim)?.former ?? bound.get(claim);
    waits.set(claim, { source, filled, former });
    bound.delete(claim);
    if (former !== undefined) released.set(former.name, claim);
  }

  /** Restores the backup that a claim is owed into a new volume. */
  fill(claim: string) {
    const wait = this.cluster.waits.get(claim);
    if (wait?.source.kind !== "backup" || wait.filled !== undefined) return;
    const { snapshot, node } = wait.source;
    const filled = this.makeVolume(
      NODES.find((one) => one === node) ?? this.dice.pick(NODES),
      this.snapshots.get(claim)?.find(({ id }) => id === snapshot),
    );
    this.cluster.released.set(filled, claim);
    this.cluster.waits.set(claim, { ...wait, filled });
  }

  /** Ends the wait with the data of its source. */
  handOver(claim: string) {
    this.fill(claim);
    const { source, filled = "" } = this.cluster.waits.get(claim) ?? {};
    if (source?.kind === "backup") this.bind(claim, filled, { restoredFrom: source.snapshot });
    else if (source && "volume" in source) this.bind(claim, source.volume);
    else this.provision(claim, false);
  }

  private makeVolume(node: Node, from?: Snapshot) {
    const name = `pvc-${String(++this.count).padStart(4, "0")}`;
    this.vms[node].disk.set(name, from?.writes ?? []);
    return name;
  }

  provision(claim: string, isChosen: boolean, from?: Snapshot, node = this.git.get(claim)) {
    this.bind(claim, this.makeVolume(node ?? "kw1", from), { isChosen, restoredFrom: from?.id });
  }

  /** Makes the claim again with this volume, and releases its present one. */
  bind(pvc: string, name: string, more: Partial<Binding> = {}) {
    const { bound, released } = this.cluster;
    const former = bound.get(pvc)?.name;
    if (former !== undefined) released.set(former, pvc);
    released.delete(name);
    this.cluster.waits.delete(pvc);
    const node = NODES.find((one) => this.vms[one].disk.has(name)) ?? "kw1";
    const generation = more.isChosen === false ? 0 : this.noteChoice(this.cluster);
    bound.set(pvc, {
      pvc,
      name,
      node,
      since: this.tick(),
      isChosen: true,
      generation,
      ...more,
    });
  }

  /** As `noteChosenVolumes`. */
  noteChoice(cluster: Cluster) {
    if (cluster.backups !== "agent") return 0;
    return (cluster.highestNoted = this.repository.findGeneration(cluster.highestNoted));
  }

  /** `claims restore` or `reattach`. */
  give(claim: string, id: string) {
    const snapshot = this.snapshots.get(claim)?.find((one) => one.id === id);
    if (snapshot === undefined) this.bind(claim, id);
    else this.provision(claim, true, snapshot, this.dice.pick(NODES));
  }

  /** No plan can know a choice that has left no trace. So the chosen data counts as a new write. */
  choose(claim: string, id: string) {
    this.give(claim, id);
    this.settle(claim);
    this.write(claim, this.vms, []);
  }

  /** The user goes on with what the claim has now. */
  settle(claim: string) {
    const name = this.cluster.bound.get(claim)?.name ?? "";
    this.owed.set(claim, new Map([[name, this.dataOf(claim) ?? []]]));
  }

  write(claim: string, machines: Machines = this.vms, data = this.dataOf(claim, machines)) {
    const binding = this.clusterOf(machines)?.bound.get(claim);
    if (binding === undefined || data === undefined) return;
    const isReal = machines === this.vms;
    const writes = [...data, isReal ? ++this.count : -++this.count];
    machines[binding.node]?.disk.set(binding.name, writes);
    if (isReal) this.owed.get(claim)?.set(binding.name, writes);
  }

  /** One run. The backup of `odd.claim` ends in that way, and all others are complete. */
  backUpPvcs(machines: Machines = this.vms, odd?: { claim: string; ending: Ending }) {
    const cluster = this.clusterOf(machines);
    const all = CLAIMS.filter((claim) => claim !== WITHOUT_BACKUPS && cluster?.bound.has(claim));
    const isRecorded = !this.hasEarlierRelease;
    const time = this.tick();
    const noted = [...(cluster?.bound.values() ?? [])].map(({ generation }) => generation);
    const serial = this.repository.findSerial(noted);
    for (const claim of all) {
      const count = all.filter((one) => namespaceOf(one) === namespaceOf(claim)).length;
      // An earlier release has backed up single claims.
      const isWanted = isRecorded && namespaceOf(claim) === namespaceOf(odd?.claim ?? "");
      if (odd !== undefined && claim !== odd.claim && !isWanted) continue;
      const ending = claim === odd?.claim ? odd.ending : "complete";
      this.backUpClaim(claim, ending, machines, { time, count, isRecorded }, serial);
    }
  }

  private backUpClaim(
    claim: string,
    ending: Ending,
    machines: Machines,
    run: Attempt["run"],
    serial: number,
  ) {
    const cluster = this.clusterOf(machines);
    const binding = cluster?.bound.get(claim);
    if (cluster === undefined || binding === undefined) return;
    const writes = this.dataOf(claim, machines);
    const attempt = { ...binding, time: this.tick(), writes: writes ?? [], run };
    if (cluster.backups === "agent") {
      const reads = this.dice.pick([1, 1, 2]);
      this.repository.addAttempt(attempt, writes === undefined ? "failed" : ending, reads, serial);
    } else if (writes !== undefined && ending !== "killed") {
      const hasReceipt = ending !== "complete" || !this.dice.chance(this.withoutReceipt);
      if (hasReceipt && cluster.backups === "K8up" && this.isReplaced(binding)) return;
      this.repository.addK8upBackup(attempt, hasReceipt ? ending : undefined);
    }
  }

  /** The later wrapper of K8up has refused to back such a volume up. */
  private isReplaced({ pvc, name, since }: Binding) {
    const isLater = (one: Snapshot) => one.volume !== name && (one.since ?? 0) > since;
    return this.snapshots.get(pvc)?.some(isLater) ?? false;
  }

  /** The host of the controller keeps the last ones. An upload can fail. */
  backUpCluster(machines: Machines = this.vms) {
    const { cluster, host } = machines.kc1 ?? {};
    if (cluster === undefined || host === undefined) return;
    const name = `${iso(this.tick()).replace(/[-:]|\.\d+/g, "")}.tar.gz.age`;
    const isReal = machines === this.vms;
    const backup = { name, made: this.now, cluster: copyOf(cluster), isReal };
    host.backups = [...host.backups, backup].slice(-BACKUPS_ON_HOST);
    if (host.isReachable && this.dice.chance(0.9)) this.bucket.push(backup);
  }

  directories() {
    return NODES.flatMap((node) =>
      [...this.vms[node].disk].map(([volume, writes]) => ({ volume, node, writes })),
    );
  }
}

export const listVms = ({ vms }: Host): Vm[] => VMS.flatMap((name) => vms[name] ?? []);
