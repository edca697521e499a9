/**
 * A site in memory that knows where each write is: two workers, a controller beside kw2, a store,
 * and the clusters that run on behind a cut link. A write is a number; that of such a cluster is
 * negative.
 */
import type { ClaimFacts, ClusterKnowledge } from "../../../../../operations/recover/claimFacts";
import { judgeOpenRecovery } from "../../../../../operations/recover/record";
import type { ClaimSnapshot } from "../../../../../clients/k8up/receipts";
import type { RecoveryRecord } from "../../../../../contract/recovery";

export const NODES = ["kw1", "kw2"] as const;
export type Node = (typeof NODES)[number];
export const CLAIMS = ["shop/db-0", "shop/db-1", "shop/cache", "wiki/of-chart"];
const WITHOUT_BACKUPS = "shop/cache";
const UNSTATED = "wiki/of-chart";

/** The writes in each directory, by its volume. */
type Disk = Map<string, number[]>;

interface Binding {
  claim: string;
  name: string;
  node: Node;
  since: number;
  isChosen: boolean;
  restoredFrom?: string | undefined;
}

export interface Cluster {
  identity: string;
  bound: Map<string, Binding>;
  /** Volume -> its former claim. */
  released: Map<string, string>;
}

export interface Machines {
  cluster: Cluster;
  disks: Partial<Record<Node, Disk>>;
}

export interface ClusterBackup extends Cluster {
  name: string;
  made: number;
}

export type Snapshot = ClaimSnapshot & { writes: number[] };

export const copyOf = ({ identity, bound, released }: Cluster): Cluster => ({
  identity,
  bound: new Map(bound),
  released: new Map(released),
});
export const newCluster = (identity: string): Cluster => ({
  identity,
  bound: new Map(),
  released: new Map(),
});
const iso = (time: number) => new Date(time).toISOString();

export class World implements Machines {
  now = Date.UTC(2027, 0, 1);
  cluster = newCluster("first");
  disks: Record<Node, Disk> = { kw1: new Map(), kw2: new Map() };
  record: RecoveryRecord | undefined;
  readonly git = new Map<string, Node>();
  readonly abandoned: Machines[] = [];
  readonly snapshots = new Map<string, Snapshot[]>();
  readonly clusterBackups: ClusterBackup[] = [];
  /** Claim -> volume -> what the real app has last seen there. The user has not given it up. */
  readonly owed = new Map<string, Map<string, number[]>>();
  private count = 0;

  tick(minutes = 1) {
    return (this.now += minutes * 60_000);
  }

  /** Undefined if the claim has no volume, or if its directory is lost. */
  dataOf(claim: string, { cluster, disks }: Machines = this) {
    const binding = cluster.bound.get(claim);
    return binding && disks[binding.node]?.get(binding.name);
  }

  /** What Flux and the provisioner do. */
  reconcile(erases = false) {
    for (const [claim, { name, node }] of this.cluster.bound) {
      if (this.git.has(claim)) continue;
      this.cluster.bound.delete(claim);
      if (erases) this.disks[node].delete(name);
      else this.cluster.released.set(name, claim);
    }
    for (const claim of this.git.keys()) {
      if (!this.cluster.bound.has(claim)) this.provision(claim, false);
    }
  }

  provision(claim: string, isChosen: boolean, from?: Snapshot, node = this.git.get(claim)) {
    const name = `pvc-${String(++this.count).padStart(4, "0")}`;
    this.disks[node ?? "kw1"].set(name, from?.writes ?? []);
    this.bind(claim, name, { isChosen, restoredFrom: from?.id });
  }

  /** Makes the claim again with this volume, and releases its present one. */
  bind(claim: string, name: string, more: Partial<Binding> = {}) {
    const { bound, released } = this.cluster;
    const former = bound.get(claim)?.name;
    if (former !== undefined) released.set(former, claim);
    released.delete(name);
    const node = NODES.find((one) => this.disks[one].has(name)) ?? "kw1";
    bound.set(claim, { claim, name, node, since: this.tick(), isChosen: true, ...more });
  }

  /** The user goes on with what the claim has now. */
  settle(claim: string) {
    const name = this.cluster.bound.get(claim)?.name ?? "";
    this.owed.set(claim, new Map([[name, this.dataOf(claim) ?? []]]));
  }

  write(claim: string, machines: Machines = this, data = this.dataOf(claim, machines)) {
    const binding = machines.cluster.bound.get(claim);
    if (binding === undefined || data === undefined) return;
    const writes = [...data, machines === this ? ++this.count : -++this.count];
    machines.disks[binding.node]?.set(binding.name, writes);
    if (machines === this) this.owed.get(claim)?.set(binding.name, writes);
  }

  backUpClaims(machines: Machines = this, incomplete?: string) {
    for (const [claim, { name, since, isChosen }] of machines.cluster.bound) {
      const data = this.dataOf(claim, machines);
      if (data === undefined || claim === WITHOUT_BACKUPS) continue;
      const result = claim === incomplete ? "incomplete" : "complete";
      const snapshot: Snapshot = {
        id: String(++this.count).padStart(8, "0"),
        time: iso(this.tick()),
        writes: result === "complete" ? data : [],
        content: { files: data.length, bytes: data.length },
        receipt: { claim, result, volume: name, since: iso(since), accepted: isChosen },
      };
      this.snapshots.set(claim, [...(this.snapshots.get(claim) ?? []), snapshot]);
    }
  }

  /** The newest comes first. */
  backUpCluster({ cluster }: Machines = this) {
    const name = `${iso(this.tick()).replace(/[-:]|\.\d+/g, "")}.tar.gz.age`;
    this.clusterBackups.unshift({ ...copyOf(cluster), name, made: this.now });
  }

  directories() {
    return NODES.flatMap((node) =>
      [...this.disks[node]].map(([volume, writes]) => ({ volume, node, writes })),
    );
  }

  /** What `recover` can see, once `cluster` is the one that it will continue. */
  observe(cluster: ClusterKnowledge, hasLostMachines: boolean): ClaimFacts {
    const bound = [...this.cluster.bound.values()];
    return {
      cluster,
      volumes: bound.map((one) => ({ ...one, data: this.dataOf(one.claim) ? "present" : "gone" })),
      directories: this.directories()
        .filter(({ volume }) => !bound.some(({ name }) => name === volume))
        .map(({ volume, node, writes }) => ({
          volume,
          node,
          vm: node,
          path: `/var/${volume}`,
          isEmpty: writes.length === 0,
          releasedFrom: this.cluster.released.get(volume),
        })),
      unreadVms: [],
      stated: [...this.git.keys()].filter((claim) => claim !== UNSTATED),
      snapshots: this.snapshots,
      opened: ["shop", "wiki"],
      unopened: [],
      recovery: this.record && judgeOpenRecovery(this.record, hasLostMachines, this.now),
    };
  }
}
