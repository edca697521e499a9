/** Plays one random history against a decision, and judges each of its plans. */
import type { ClaimFacts, ClusterKnowledge } from "../../../../../operations/recover/claimFacts";
import type { ClaimRecovery } from "../../../../../contract/recovery";
import { CLAIMS, NODES, World, copyOf, newCluster } from "./world";
import type { ClusterBackup, Node } from "./world";

export interface Plan {
  steps: ClaimRecovery[];
  /** Whether the user learns of this volume or snapshot, and of the way to it. */
  names(claim: string, id: string): boolean;
  saysEmpty(claim: string): boolean;
}

export interface Decision {
  chooseBackup(all: ClusterBackup[]): ClusterBackup | undefined;
  plan(facts: ClaimFacts): Plan;
}

export class History {
  readonly log: string[] = [];
  readonly faults: string[] = [];
  /** How often a claim got its newest data by itself, and how often the plan only named it. */
  readonly outcomes = { given: 0, named: 0 };
  private readonly world = new World();

  constructor(
    private seed: number,
    private readonly decision: Decision,
  ) {}

  play(events = 40) {
    for (const claim of CLAIMS) if (this.chance(0.7)) this.addOrDeleteApp(claim);
    while (events-- > 0 && this.faults.length === 0) this.happen(this.pick(CLAIMS) ?? "");
    return this;
  }

  private random() {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
    return (Math.imul(this.seed ^ (this.seed >>> 15), 2246822519) >>> 0) / 2 ** 32;
  }

  private chance(share: number) {
    return this.random() < share;
  }

  private pick<T>(all: readonly T[]) {
    return all[Math.floor(this.random() * all.length)];
  }

  private happen(claim: string) {
    const { world } = this;
    const events: [string, number, () => unknown][] = [
      ["write", 12, () => world.write(claim)],
      ["claims backup", 5, () => world.backUpClaims(world, this.chance(0.1) ? claim : undefined)],
      ["backup", 3, () => world.backUpCluster()],
      ["add or delete", 2, () => this.addOrDeleteApp(claim)],
      ["restore or reattach", 1, () => this.goBack(claim)],
      ["an old host returns", 3, () => this.letOldClusterRun(claim)],
      ["five days pass", 1, () => world.tick(5 * 24 * 60)],
      ["loss", 3, () => this.loseAndRecover()],
      ["repeat", world.record ? 8 : 0, () => this.recover({ state: "running" }, false)],
    ];
    let left = this.random() * events.reduce((sum, [, weight]) => sum + weight, 0);
    const [name, , run] = events.find(([, weight]) => (left -= weight) < 0) ?? [];
    this.log.push(`${name ?? ""} ${claim}`);
    run?.();
  }

  private addOrDeleteApp(claim: string) {
    const { world } = this;
    if (!world.git.delete(claim)) world.git.set(claim, this.pick(NODES) ?? "kw1");
    world.reconcile(this.chance(0.5));
    world.settle(claim);
  }

  private goBack(claim: string) {
    const { world } = this;
    if (!world.git.has(claim)) return;
    const released = world
      .directories()
      .filter(({ volume }) => world.cluster.released.get(volume) === claim)
      .map(({ volume }) => volume);
    const id = this.pick([...released, ...(world.snapshots.get(claim) ?? []).map(({ id }) => id)]);
    if (id !== undefined) this.choose(claim, id);
  }

  /** No plan can know a choice that has left no trace. So the chosen data counts as a new write. */
  private choose(claim: string, id: string) {
    this.give(claim, id);
    this.world.settle(claim);
    this.world.write(claim, this.world, []);
  }

  /** `claims restore` or `reattach`. */
  private give(claim: string, id: string) {
    const snapshot = this.world.snapshots.get(claim)?.find((one) => one.id === id);
    if (snapshot === undefined) this.world.bind(claim, id);
    else this.world.provision(claim, true, snapshot, this.pick(NODES));
  }

  private letOldClusterRun(claim: string) {
    const old = this.pick(this.world.abandoned);
    if (old === undefined) return;
    this.world.write(claim, old);
    this.world.backUpClaims(old);
    if (this.chance(0.5)) this.world.backUpCluster(old);
  }

  private loseAndRecover() {
    const { world } = this;
    const lost = this.pick<Node[]>([[], ["kw1"], ["kw2"], ["kw2"], ["kw1", "kw2"]]) ?? [];
    const isCut = lost.includes("kw2") && this.chance(0.6);
    this.log.push(`  of [${lost.join()}]${isCut ? " by a cut link" : ""}`);
    if (isCut) world.abandoned.push({ cluster: world.cluster, disks: { kw2: world.disks.kw2 } });
    for (const node of lost) world.disks[node] = new Map();
    if (lost.length === 2) world.record = undefined;
    if (lost.join() === "kw1") {
      this.recover({ state: "running" }, true);
      return;
    }

    // The state knows the cluster's CA.
    const [uid = ""] = world.cluster.identity.split(".");
    const own = world.clusterBackups.filter(({ identity }) => identity.startsWith(uid));
    const backup = this.chance(0.9) ? this.decision.chooseBackup(own) : undefined;
    const seconds = world.tick() / 1000;
    world.cluster = backup
      ? { ...copyOf(backup), identity: `${uid}.${seconds}` }
      : newCluster(`new-${seconds}`);
    this.recover(backup ? { state: "from backup", made: backup.made } : { state: "new" }, true);
  }

  private recover(cluster: ClusterKnowledge, hasLostMachines: boolean) {
    const { world } = this;
    const facts = world.observe(cluster, hasLostMachines);
    const plan = this.decision.plan(facts);
    this.log.push(`  ${cluster.state}: ${JSON.stringify(plan.steps)}`);
    const since = facts.recovery?.state === "continued" ? facts.recovery.since : world.tick();
    world.record = {
      version: 1,
      since: new Date(since).toISOString(),
      isClusterReplaced: cluster.state !== "running" || world.record?.isClusterReplaced === true,
      lostVms: [],
      claims: plan.steps,
    };
    world.reconcile();
    const steps = plan.steps.filter((step) => this.takesEffect(step, since));
    const named = new Map([...world.git.keys()].map((one) => [one, this.judge(one, plan, steps)]));

    const isInterrupted = this.chance(0.3);
    for (const step of steps.filter(() => !isInterrupted || this.chance(0.5))) {
      if (step.action === "empty") world.provision(step.claim, false);
      else this.give(step.claim, step.action === "adopt" ? step.volume : step.snapshot);
      world.settle(step.claim);
    }
    if (isInterrupted) return void this.log.push("  interrupted");
    world.record = undefined;
    if (this.chance(0.9)) world.backUpCluster();
    if (this.chance(0.9)) world.backUpClaims();
    for (const [claim, id] of named) {
      if (id !== undefined) this.choose(claim, id);
      else if (world.dataOf(claim) === undefined) world.provision(claim, true);
      world.settle(claim);
    }
  }

  /** The guards of operations/recover/cluster/claims.ts. */
  private takesEffect(step: ClaimRecovery, since: number) {
    const bound = this.world.cluster.bound.get(step.claim);
    if (bound === undefined) return false;
    if (step.action === "adopt") {
      const isThere = this.world.directories().some(({ volume }) => volume === step.volume);
      if (!isThere) this.faults.push("adopts a directory that is not there");
      return bound.name !== step.volume;
    }
    if (this.world.dataOf(step.claim) === undefined) return true;
    return step.action === "restore" && !step.lostVolume && bound.since >= since && !bound.isChosen;
  }

  /**
   * The rule: the claim ends with the newest reachable data of its own line, or the plan names that
   * data. Returns its volume or snapshot in the latter case.
   */
  private judge(claim: string, plan: Plan, steps: ClaimRecovery[]) {
    const { world } = this;
    const onDisks = world.directories().map(({ volume, writes }) => ({ id: volume, writes }));
    const copies = [...onDisks, ...(world.snapshots.get(claim) ?? [])];
    const step = steps.find((one) => one.claim === claim);
    let source = step ? "" : world.cluster.bound.get(claim)?.name;
    if (step?.action === "adopt") source = step.volume;
    if (step?.action === "restore") source = step.snapshot;
    const result = copies.find(({ id }) => id === source)?.writes ?? [];

    let named: string | undefined;
    for (const seen of world.owed.get(claim)?.values() ?? []) {
      const newest = seen.findLast((write) => copies.some(({ writes }) => writes.includes(write)));
      if (newest === undefined) continue;
      this.outcomes[result.includes(newest) ? "given" : "named"]++;
      if (result.includes(newest)) continue;
      const holders = copies.filter(({ writes }) => writes.includes(newest));
      named = holders.find(({ id }) => plan.names(claim, id))?.id;
      if (named !== undefined && !plan.saysEmpty(claim)) continue;
      const isOnDisk = holders.some((one) => onDisks.includes(one));
      let fault = "passes over newer data";
      if (result.some((write) => write < 0 && !seen.includes(write))) fault = TAKES_ABANDONED;
      if (isOnDisk && plan.saysEmpty(claim)) fault = MISSES_DIRECTORY;
      this.faults.push(fault);
      this.log.push(`${claim}: ${fault}; it is in ${holders.map(({ id }) => id).join()}`);
    }
    return named;
  }
}

export const TAKES_ABANDONED = "takes the backup of an abandoned cluster";
export const MISSES_DIRECTORY = "starts empty, though a disk has the data";
