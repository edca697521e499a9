/** Plays one random history of a site. recovery.ts runs and judges each of its recoveries. */
import { Dice } from "./dice";
import { Recovery } from "./recovery";
import type { Decisions, Report } from "./recovery";
import { rehearseRecovery } from "./rehearsal";
import { ENDINGS } from "./repository";
import type { Ending } from "./repository";
import { CLAIMS, NODES, World, listVms } from "./world";
import type { Host } from "./world";

export class History {
  private readonly dice: Dice;
  private readonly world: World;

  constructor(
    seed: number,
    private readonly decisions: Decisions,
    private readonly report: Report,
  ) {
    this.dice = new Dice(seed);
    this.world = new World(this.dice);
  }

  play(events = 40) {
    const { dice, report } = this;
    report.log.push(this.describeHosts());
    for (const claim of CLAIMS) if (dice.chance(0.7)) this.addOrDeleteApp(claim);
    while (events-- > 0 && report.faults.length === 0 && !report.isMisled) {
      this.happen(dice.pick(CLAIMS));
    }
  }

  private describeHosts() {
    const { world } = this;
    const hosts = world.hosts.map((host) => {
      const vms = listVms(host).map((vm) => (world.isOwn(vm) ? vm.name : `old ${vm.name}`));
      return `${host.name}${host.isForgotten ? " (forgotten)" : ""} [${vms.join()}]`;
    });
    return `  ${hosts.join(", ")}${world.hasEarlierRelease ? "; an earlier release" : ""}`;
  }

  private happen(claim: string) {
    const { world, dice } = this;
    const lost = dice.pickIfAny(world.hosts.filter(({ isForgotten }) => isForgotten));
    const isOpen = world.openHosts.some(({ record }) => record);
    const events: [string, number, () => unknown][] = [
      ["write", 12, () => world.write(claim)],
      ["claims backup", 4, () => world.backUpPvcs()],
      ["backup of one app", 2, () => this.backUpApp(claim, dice.pick(ENDINGS))],
      ["backup", 3, () => world.backUpCluster()],
      ["add or delete", 2, () => this.addOrDeleteApp(claim)],
      ["restore or reattach", 1, () => this.goBack(claim)],
      ["the restore is continued", world.cluster.waits.has(claim) ? 2 : 0, () => this.goOn(claim)],
      ["restore of the cluster", 0.3, () => this.restoreInPlace()],
      ["move", isOpen ? 0 : 1, () => this.moveVm()],
      ["upgrade", world.hasEarlierRelease ? 0.5 : 0, () => this.upgrade()],
      ["old VMs run", lost ? 4 : 0, () => lost && this.letOldVmsRun(lost, claim)],
      ["old VMs are stopped", lost?.isReachable ? 2 : 0, () => lost && this.stopOldVms(lost)],
      ["a host is installed again", lost && !isOpen ? 0.5 : 0, () => lost && this.addHost(lost)],
      [
        "rehearsal",
        world.cluster.backups === "agent" && !isOpen ? 0.6 : 0,
        () => this.rehearse(claim),
      ],
      ["the rehearsal runs on", world.rehearsal ? 3 : 0, () => this.letRehearsalRun(claim)],
      ["five days pass", 1, () => world.tick(5 * 24 * 60)],
      ["files are copied", 1, () => world.copyFiles(dice.pick(world.hosts), dice.chance(0.5))],
      ["loss", 3, () => this.loseHosts()],
      ["loss of an image", world.hasEarlierRelease || isOpen ? 0 : 0.5, () => this.loseImage()],
      ["repeat", isOpen ? 8 : Math.min(1, world.cluster.waits.size), () => this.recover()],
    ];
    let left = dice.random() * events.reduce((sum, [, weight]) => sum + weight, 0);
    const [name, , run] = events.find(([, weight]) => (left -= weight) < 0) ?? [];
    this.report.log.push(`${name ?? ""} ${claim}`);
    run?.();
  }

  private backUpApp(claim: string, ending: Ending) {
    this.world.backUpPvcs(this.world.vms, { claim, ending });
  }

  private addOrDeleteApp(claim: string) {
    const { world, dice } = this;
    // The owner ends a wait first.
    if (world.cluster.waits.has(claim)) return;
    if (!world.git.delete(claim)) world.git.set(claim, dice.pick(NODES));
    world.reconcile(dice.chance(0.5));
    world.settle(claim);
  }

  private goBack(claim: string) {
    const { world } = this;
    if (!world.git.has(claim)) return;
    const released = world
      .directories()
      .filter(({ volume }) => world.cluster.released.get(volume) === claim)
      .map(({ volume }) => volume);
    const snapshots = (world.snapshots.get(claim) ?? []).map(({ id }) => id);
    const id = this.dice.pickIfAny([...released, ...snapshots]);
    if (id === undefined) return;
    if (world.hasEarlierRelease || this.dice.chance(0.6)) {
      world.choose(claim, id);
      return;
    }
    this.report.log.push("  killed");
    const isVolume = released.includes(id);
    world.owe(claim, {
      source: isVolume ? { kind: "volume", volume: id } : { kind: "backup", snapshot: id },
    });
    if (this.dice.chance(0.5)) world.fill(claim);
  }

  /** `pvc restore NAMESPACE`. */
  private goOn(claim: string) {
    const { world } = this;
    if (!world.git.has(claim) || world.cluster.waits.get(claim)?.source.kind === "undecided")
      return;
    world.handOver(claim);
    world.settle(claim);
    world.write(claim, world.vms, []);
  }

  /** The bucket then has a later cluster, though the controller is the same. */
  private restoreInPlace() {
    const { world } = this;
    world.backUpCluster();
    world.beginCluster(world.vms.kc1.host.backups.at(-1));
  }

  private moveVm() {
    const { world, dice } = this;
    const vm = dice.pick(Object.values(world.vms));
    const host = dice.pickIfAny(world.openHosts.filter(({ vms }) => !vms[vm.name]));
    if (host !== undefined) world.move(vm, host);
    this.report.log.push(this.describeHosts());
  }

  /** A site keeps K8up until the owner runs `backup setup`. */
  private upgrade() {
    this.world.hasEarlierRelease = false;
    // The next loss can come before the first `up`.
    if (this.dice.chance(0.8)) this.world.deploy(this.world.states.at(-1));
    this.world.cluster.backups = this.dice.pick(["agent", "K8up", "early K8up"]);
  }

  private boot(host: Host) {
    host.isReachable = true;
    for (const vm of listVms(host)) {
      if (vm.startsWithHost && !vm.isImageLost) vm.stopped = undefined;
    }
  }

  /** Behind a cut link, or after the return of their host. */
  private letOldVmsRun(host: Host, claim: string) {
    const { world, dice } = this;
    if (dice.chance(0.7)) this.boot(host);
    const running = listVms(host).filter(({ stopped }) => stopped === undefined);
    const machines = Object.fromEntries(running.map((vm) => [vm.name, vm]));
    world.write(claim, machines);
    if (host.isReachable) world.backUpPvcs(machines);
    if (dice.chance(0.5)) world.backUpCluster(machines);
  }

  /** Until the site's next backups, no fact could tell it from a recovery. */
  private rehearse(claim: string) {
    const { world } = this;
    const machines = rehearseRecovery(world);
    if (machines === undefined) return;
    world.rehearsal = machines;
    this.report.counts.rehearsals++;
    this.letRehearsalRun(claim);
    world.backUpPvcs();
    const uploaded = world.bucket.length;
    while (world.bucket.length === uploaded) world.backUpCluster();
  }

  private letRehearsalRun(claim: string) {
    const { world } = this;
    world.write(claim, world.rehearsal);
    world.backUpPvcs(world.rehearsal);
    world.backUpCluster(world.rehearsal);
  }

  private stopOldVms(host: Host) {
    for (const vm of listVms(host)) this.world.stop(vm, true);
  }

  private addHost(host: Host) {
    this.world.installAgain(host);
    this.world.deploy(this.world.states.at(-1));
  }

  private loseHosts() {
    const { world, dice } = this;
    const former = world.hosts.filter(({ isForgotten }) => isForgotten);
    const first = dice.pick(Object.values(world.vms)).host;
    const lost = world.openHosts.filter((host) => host === first || dice.chance(0.1));
    for (const { pvc, node } of world.cluster.bound.values()) {
      if (lost.includes(world.vms[node].host) && dice.chance(0.2)) this.backUpApp(pvc, "killed");
    }
    for (const host of lost) this.lose(host);
    for (const host of former) {
      if (world.openHosts.length === 0 || dice.chance(0.6)) this.useAgain(host);
    }
    if (world.openHosts.length === 0) world.installAgain(first);
    this.recover();
  }

  private loseImage() {
    this.world.loseImage(this.dice.pick(Object.values(this.world.vms)));
    this.recover();
  }

  private lose(host: Host) {
    const { world, dice } = this;
    const cause = dice.pick(["link", "link", "power", "power", "disk"]);
    this.report.log.push(`  ${host.name} loses its ${cause}`);
    if (cause !== "link") for (const vm of listVms(host)) world.stop(vm, false);
    if (cause === "disk") world.installAgain(host);
    else Object.assign(host, { isReachable: false, isForgotten: true });
  }

  /** With an earlier release, the owner has installed such a host again. */
  private useAgain(host: Host) {
    if (this.world.hasEarlierRelease) this.world.installAgain(host);
    this.boot(host);
    host.isForgotten = false;
  }

  private recover() {
    this.report.log.push(this.describeHosts());
    new Recovery(this.world, this.dice, this.decisions, this.report).run();
  }
}
