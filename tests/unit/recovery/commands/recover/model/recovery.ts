/**
 * Runs the decisions of `recover` in the order of recovery/commands/recover/plan.ts, has rules.ts
 * judge them, and takes the steps. The owner knows the truth, and follows what the texts say.
 */
import { withoutCommandMarks } from "../../../../../../src/contract/commands";
import { pvcTitle } from "../../../../../../src/clients/kube/volumes";
import type { PlannedData } from "../../../../../../src/recovery/contract/recovery";
import {
  formatVmMarks,
  formatVmMarksOfHost,
  parseVmMarks,
  toVmMark,
} from "../../../../../../src/recovery/contract/vmMarks";
import { chooseClusterLine } from "../../../../../../src/backups/commands/cluster/lines";
import type {
  PvcFacts,
  ClusterKnowledge,
  PlannedPvc,
} from "../../../../../../src/recovery/commands/recover/pvcFacts";
import {
  findSiteLosses,
  listAbandonedInTheWay,
  listKnownControllers,
  listOutdatedInState,
  listPlacedVms,
  planVmMarks,
  requireReplaceableCluster,
} from "../../../../../../src/recovery/commands/recover/losses";
import type {
  SiteLosses,
  SiteReading,
  SiteSurvey,
} from "../../../../../../src/recovery/commands/recover/losses";
import {
  hasLostMachines,
  vmsWithoutDisks,
} from "../../../../../../src/recovery/commands/recover/plan";
import { toOpenRecovery } from "../../../../../../src/recovery/commands/recover/record";
import { refuseUnreadWorkers } from "../../../../../../src/recovery/commands/recover/refusals";
import { isAsRecorded } from "../../../../../../src/recovery/commands/recover/site";
import { describeJudgedVms } from "../../../../../../src/recovery/commands/recover/vmText";
import type { OwnerChoices } from "../../../../../../src/recovery/commands/recover/vmText";
import { CliError } from "../../../../../../src/commands/terminal/errors";
import { judgeHalves, judgeOwedSources, judgeStarts } from "./appRules";
import { judgeClocks } from "./clockRule";
import { judgeClaim } from "./pvcRule";
import type { Dice } from "./dice";
import {
  findWantedBackup,
  isOffered,
  judgeClusterBackup,
  judgeSurvivors,
  judgeVerdicts,
} from "./siteRules";
import { listClusterBackups, readClaims, readSite, seconds } from "./view";
import type { ListedBackup, View } from "./view";
import { NODES, VMS, iso, listVms, namespaceOf } from "./world";
import type { ClusterBackup, Host, VmName, World } from "./world";

/** The decisions that the tests mutate. */
export interface Decisions {
  survey(reading: SiteReading, choices: OwnerChoices): SiteSurvey;
  planClaims(facts: PvcFacts): PlannedPvc[];
  planData(claims: PlannedPvc[], facts: PvcFacts): PlannedData[];
}

export const newCounts = () => ({
  recoveries: 0,
  /** Recoveries in which the owner had to say which VM or which cluster is the site's. */
  asked: 0,
  /** Recoveries that have set an abandoned VM aside. */
  setAside: 0,
  /** Recoveries that no fact could keep from taking an abandoned VM. */
  misled: 0,
  /** Before a rehearsal: claims that got their newest data, and those that only had it named. */
  given: 0,
  named: 0,
  /** Claims that a plan has found owed, and apps with two claims that got backups. */
  owed: 0,
  pairs: 0,
  rehearsals: 0,
});

export interface Report {
  log: string[];
  faults: string[];
  counts: ReturnType<typeof newCounts>;
  /** The site has gone on with an abandoned VM, so the history has no real line any more. */
  isMisled?: boolean;
}

interface MachinePlan {
  survey: SiteSurvey;
  losses: SiteLosses;
}

const namedVms = (text: string) => VMS.filter((name) => text.split(/[^\w/]/).includes(name));

const toEarlierStep = ({ claim, source }: PlannedData) => ({
  claim: pvcTitle(claim),
  action: source.kind === "empty" ? "empty" : "restore",
});

const describeBackup = ({ name, host, identity, backup }: ListedBackup) =>
  `    ${name} ${host ?? identity ?? ""} ${backup.cluster.marks} ${backup.isReal ? "real" : "old"}`;

export class Recovery {
  private readonly view: View;
  private readonly choices: Required<OwnerChoices> = { keep: [], abandon: [], lostDisk: [] };
  private isAsked = false;

  constructor(
    private readonly world: World,
    private readonly dice: Dice,
    private readonly decisions: Decisions,
    private readonly report: Report,
  ) {
    const target = dice.pick(world.openHosts);
    const place = (name: VmName) => {
      const { host } = world.vms[name];
      if (!host.isForgotten && host.vms[name] === world.vms[name]) return host;
      return dice.chance(0.8) ? target : dice.pick(world.openHosts);
    };
    const kind = dice.pick(["present", "present", "present", "lost", "old"]);
    const state = kind === "old" ? dice.pick(world.states) : world.states.at(-1);
    this.view = {
      world,
      places: { kc1: place("kc1"), kw1: place("kw1"), kw2: place("kw2") },
      state: kind === "lost" ? undefined : state,
      isBucketOpen: dice.chance(0.92),
    };
    report.log.push(`  state: ${kind}${this.view.isBucketOpen ? "" : "; no bucket"}`);
    for (const vm of Object.values(world.vms)) {
      if (this.survives(vm.name) && dice.chance(0.08)) world.stop(vm, dice.chance(0.2));
    }
  }

  private survives(name: VmName) {
    const vm = this.world.vms[name];
    return !vm.host.isForgotten && vm.host.vms[name] === vm && !vm.isImageLost;
  }

  run() {
    const { world, report } = this;
    report.counts.recoveries++;
    world.tick();
    const plan = this.planMachines();
    if (plan === undefined) return;
    const backup = plan.losses.isClusterLost ? this.chooseBackup(plan.survey) : undefined;
    if (this.isAsked && !world.hasEarlierRelease && !world.rehearsal) report.counts.asked++;
    if (listAbandonedInTheWay(plan.survey).length > 0) report.counts.setAside++;

    if (this.isKilledBetweenMarks(plan)) {
      this.repeat();
      return;
    }
    const began = world.now;
    const cluster = this.replaceMachines(plan, backup);
    this.recoverClaims(plan, cluster, began);
    // It ends with the advice to repeat the command.
    if (cluster.state === "not read" && report.faults.length === 0) this.repeat();
  }

  private repeat(): void {
    new Recovery(this.world, this.dice, this.decisions, this.report).run();
  }

  /** `markJudgedVms`: the disks of the kept VMs first, and then one host after another. */
  private isKilledBetweenMarks({ survey, losses }: MachinePlan) {
    const { world, dice } = this;
    if (world.hasEarlierRelease) return false;
    const isKilled = dice.chance(0.1);
    const reached = <T>(all: T[]) => all.filter(() => !isKilled || dice.chance(0.5));
    const { marks, kept } = planVmMarks(survey, losses, world.drawVmId);
    const written = reached(kept);
    for (const { name, host, identity } of written) {
      const vm = world.hosts
        .flatMap(listVms)
        .find((one) => one.name === name && one.host.name === host);
      Object.assign(vm ?? {}, { identity, born: world.births.get(identity.vmId) });
    }
    for (const host of written.length < kept.length ? [] : reached(world.openHosts)) {
      host.marks = formatVmMarksOfHost(marks, host.name);
    }
    if (isKilled) this.report.log.push("  killed between two marks");
    return isKilled;
  }

  /** Repeats the command until the owner accepts its plan. Undefined if the history ends. */
  private planMachines(): MachinePlan | undefined {
    const { view, report } = this;
    for (let attempt = 0; attempt < 20; attempt++) {
      const reading = readSite(view);
      const backups = isAsRecorded(reading) ? [] : listClusterBackups(view);
      const hasUnlistedBackups = !view.isBucketOpen && !isAsRecorded(reading);
      const survey = this.decisions.survey(
        { ...reading, backups, hasUnlistedBackups },
        this.choices,
      );
      const verdicts = survey.judged.map((one) => `${one.name}@${one.host} ${one.verdict}`);
      report.log.push(`  ${verdicts.join(", ")}`);
      report.faults.push(...judgeVerdicts(view, survey));
      if (report.faults.length > 0) return undefined;
      try {
        const losses = findSiteLosses(survey);
        if (losses.isClusterLost) requireReplaceableCluster(survey);
        if (this.objectsToPlan(survey)) continue;
        const outcome = judgeSurvivors(view, vmsWithoutDisks(survey, losses), losses.isClusterLost);
        if (outcome === "right") return { survey, losses };
        if (outcome === "misled") {
          report.isMisled = true;
          report.counts.misled++;
        } else report.faults.push(outcome);
        return undefined;
      } catch (error) {
        this.followRefusal(error);
      }
    }
    report.faults.push("the remedies lead to no plan");
    return undefined;
  }

  /** The plan names the VMs that it only assumes to be the site's, and those that it sets aside. */
  private objectsToPlan(survey: SiteSurvey) {
    const hasLostHost = survey.forgotten.length > 0 || survey.hosts.some((one) => !one.hasRecords);
    const text = describeJudgedVms(listPlacedVms(survey), survey.choices, hasLostHost).join("\n");
    const offered = /run this instead:\n.*--abandon(.*)/.exec(text)?.[1] ?? "";
    const old = namedVms(offered).filter(
      (name) =>
        this.view.places[name].vms[name] !== this.world.vms[name] &&
        !this.choices.abandon.includes(name),
    );
    const keepable = /Only if you want the old data.*\n.*--keep([\w ]*)/.exec(text)?.[1] ?? "";
    const own = namedVms(keepable).filter(
      (name) =>
        this.view.places[name].vms[name] === this.world.vms[name] &&
        !this.choices.keep.includes(name),
    );
    this.answer([...old, ...own]);
    return old.length + own.length > 0;
  }

  private answer(vms: readonly VmName[]) {
    for (const name of vms) {
      const isOwn = this.view.places[name].vms[name] === this.world.vms[name];
      this.choices[isOwn ? "keep" : "abandon"].push(name);
      this.isAsked = true;
    }
  }

  private placeOrAbandon(name: VmName, host: Host, remedy: string) {
    const isOld = host.vms[name] !== this.world.vms[name] && remedy.includes("--abandon");
    if (isOld) this.choices.abandon.push(`${host.name}/${name}`);
    else {
      this.view.places[name] = host;
      this.choices.abandon = this.choices.abandon.filter((one) => one !== name);
    }
    this.isAsked ||= isOld;
  }

  private followRefusal(error: unknown) {
    if (!(error instanceof CliError)) throw error;
    const { world } = this;
    const { message } = error;
    this.report.log.push(`  refused: ${message}`);
    const remedy = withoutCommandMarks(error.remedy ?? "");
    const [, hostName] = /hypervisor: (\w+)/.exec(remedy) ?? /(hv\d) is back/.exec(message) ?? [];
    const host = world.hosts.find(({ name }) => name === hostName);
    const [, starter, unit = ""] = /ssh (\w+) systemctl start (.*)/.exec(remedy) ?? [];
    const vmsOn = (name: string, text: string) =>
      world.hosts.flatMap(listVms).filter((vm) => vm.host.name === name && text.includes(vm.name));
    if (message.includes("is back"))
      for (const vm of vmsOn(hostName, message)) world.stop(vm, true);
    else if (starter) for (const vm of vmsOn(starter, unit)) vm.stopped = undefined;
    else if (host !== undefined) this.placeOrAbandon(namedVms(message)[0], host, remedy);
    else if (remedy.includes("--abandon")) this.answer(namedVms(message));
    else if (remedy.includes("--lost-disk"))
      this.choices.lostDisk = remedy.match(/\w+\.var/g) ?? [];
    else throw error;
  }

  /** Undefined for a new cluster. The CA is tested as in `openNewestClusterBackup`. */
  private chooseBackup(survey: SiteSurvey) {
    const { view, report } = this;
    if (this.dice.chance(0.07)) return undefined;
    const wanted = findWantedBackup(view);
    const ca =
      survey.members.find(({ caFingerprint }) => caFingerprint)?.caFingerprint ?? view.state?.uid;
    const all = listClusterBackups(view);
    // As `withoutOtherCas`.
    const ofCa = all.filter(({ backup }) => backup.cluster.uid === ca);
    const listed = ofCa.length > 0 ? ofCa : all;
    try {
      const { own, remarks } = chooseClusterLine(listed, listKnownControllers(survey));
      const remark = remarks.join("\n");
      const chosen = own.find(({ backup }) => backup.cluster.uid === (ca ?? backup.cluster.uid));
      // An old state pins a former CA, and the plan names the backups of the other one.
      if (ca === undefined || ca === this.world.cluster.uid) {
        report.log.push(`  takes ${chosen?.name ?? "none"}`);
        report.faults.push(...judgeClusterBackup(view, chosen?.backup, remark));
        if (report.faults.length > 0) report.log.push(...listed.map(describeBackup));
        if (!wanted || chosen?.backup === wanted || !isOffered(view, wanted, remark)) {
          return chosen?.backup;
        }
      }
    } catch (error) {
      if (!(error instanceof CliError && error.remedy?.includes("--backup"))) throw error;
    }
    this.isAsked = true;
    return wanted;
  }

  /** Returns what the plan knows of the cluster. */
  private replaceMachines({ survey, losses }: MachinePlan, backup?: ClusterBackup) {
    const { world, view } = this;
    // As microvm-abandon.sh.
    if (listAbandonedInTheWay(survey).some(({ name }) => name === "kc1")) {
      view.places.kc1.backups = view.places.kc1.backups.filter((one) => one === backup);
    }
    if (backup !== undefined && !listClusterBackups(view).some((one) => one.backup === backup)) {
      this.report.faults.push("sets the chosen backup aside");
    }
    const lost = VMS.filter((one) => !this.survives(one));
    if (world.hasEarlierRelease && world.hasEarlierMarks) {
      const marks = lost.map((vm) => ({ vm, at: seconds(world.now) }));
      const known = world.openHosts.flatMap((host) => parseVmMarks(host.marks));
      for (const host of world.openHosts) host.marks = formatVmMarks([...known, ...marks]);
    }
    for (const name of lost) world.vms[name] = world.makeVm(name, view.places[name]);
    const isDown = world.vms.kc1.stopped !== undefined;
    let cluster: ClusterKnowledge = { state: isDown ? "not read" : "running" };
    if (losses.isClusterLost) {
      world.beginCluster(backup);
      cluster = backup ? { state: "from backup", made: backup.made } : { state: "new" };
    }
    return cluster;
  }

  private planClaims(plan: MachinePlan, known: Pick<PvcFacts, "cluster" | "recovery">) {
    for (let attempt = 0; attempt <= NODES.length; attempt++) {
      const facts = readClaims(this.view, known);
      const claims = this.decisions.planClaims(facts);
      try {
        refuseUnreadWorkers(plan.survey, facts, claims);
        return { facts, claims };
      } catch (error) {
        this.followRefusal(error);
      }
    }
    throw new Error("each worker runs, and the plan is still refused");
  }

  private recoverClaims(plan: MachinePlan, cluster: ClusterKnowledge, began: number) {
    const { world, dice, report } = this;
    const { survey, losses } = plan;
    const open = world.openHosts.find(({ record }) => record)?.record;
    const { facts, claims } = this.planClaims(plan, {
      cluster,
      recovery: open && toOpenRecovery(open),
    });
    const planned = this.decisions.planData(claims, facts);
    // It has held no pod, and has kept its steps on the hosts.
    const isEarlier = world.hasEarlierRelease;
    const steps = planned.filter(({ source }) => source.kind !== "undecided").map(toEarlierStep);
    for (const host of world.openHosts) {
      host.record = {
        version: 1,
        since: open && !hasLostMachines(survey, losses) ? open.since : iso(began),
        isClusterReplaced: losses.isClusterLost || open?.isClusterReplaced === true,
        lostVms: [],
        owed: isEarlier ? [] : planned,
        claims: isEarlier ? steps : [],
      };
    }
    const empty = this.deploy(plan);
    const due = planned.filter((one) => this.isDue(one, cluster));
    report.log.push(
      `  ${cluster.state}: ${due.map((one) => `${one.source.kind} ${pvcTitle(one.claim)}`).join()}`,
    );
    const judged = { world, facts, claims, due };
    if (!isEarlier) report.faults.push(...judgeStarts(judged, empty));
    report.faults.push(...judgeOwedSources(judged, report), ...judgeHalves(judged, report));
    report.faults.push(...judgeClocks(judged, this.decisions));
    const named = [...world.git.keys()].map((claim) => ({
      claim,
      id: judgeClaim(claim, judged, report),
    }));

    // The timers of the workers do not wait for the restores.
    if (dice.chance(0.2)) world.backUpPvcs();
    const isInterrupted = dice.chance(0.2);
    this.markReplacedVms(isInterrupted);
    if (isEarlier) this.takeEarlierSteps(due, empty, isInterrupted);
    else this.settleNamespaces(due, isInterrupted);
    if (isInterrupted) return void report.log.push("  interrupted");
    for (const host of world.openHosts) host.record = undefined;
    if (dice.chance(0.9)) world.backUpCluster();
    if (dice.chance(0.9)) world.backUpPvcs();
    for (const { claim, id } of named) this.letOwnerChoose(claim, id);
  }

  /** As `selectLostPvcs` of recovery/commands/recover/pvcSteps.ts. */
  private isDue(planned: PlannedData, { state }: ClusterKnowledge) {
    const claim = pvcTitle(planned.claim);
    const wait = this.world.cluster.waits.get(claim);
    if (state !== "not read") return true;
    if (wait !== undefined) return JSON.stringify(wait.source) === JSON.stringify(planned.source);
    return this.world.dataOf(claim) === undefined;
  }

  /** A kill can come before each namespace, and after each volume. An app writes when it starts. */
  private settleNamespaces(due: readonly PlannedData[], isInterrupted: boolean) {
    const { world, dice } = this;
    const isReached = () => !isInterrupted || dice.chance(0.5);
    for (const one of due) world.owe(pvcTitle(one.claim), one);
    const made = due
      .filter(({ claim, source }) => source.kind !== "undecided" && world.git.has(pvcTitle(claim)))
      .map(({ claim }) => pvcTitle(claim));
    for (const namespace of new Set(made.map(namespaceOf))) {
      const own = made.filter((claim) => namespaceOf(claim) === namespace);
      for (const claim of own.filter(isReached)) world.fill(claim);
      for (const claim of isReached() ? own : []) {
        world.handOver(claim);
        world.settle(claim);
        if (dice.chance(0.5)) world.write(claim);
      }
    }
    if (isInterrupted) return;
    for (const { claim } of due) {
      if (!world.git.has(pvcTitle(claim))) world.cluster.waits.delete(pvcTitle(claim));
    }
  }

  private takeEarlierSteps(due: readonly PlannedData[], empty: string[], isInterrupted: boolean) {
    const { world, dice } = this;
    for (const one of due.filter(({ source }) => source.kind !== "undecided")) {
      const claim = pvcTitle(one.claim);
      if (!world.git.has(claim)) continue;
      if (!isInterrupted || dice.chance(0.5)) {
        world.owe(claim, one);
        world.handOver(claim);
        world.settle(claim);
      } else if (empty.includes(claim) && one.source.kind !== "empty") {
        world.startedEmpty.add(world.cluster.bound.get(claim)?.name ?? "");
      }
    }
  }

  /** `id`: the data that the plan has named. The owner can also leave a claim waiting. */
  private letOwnerChoose(claim: string, id: string | undefined) {
    const { world } = this;
    const wait = world.cluster.waits.get(claim);
    if (wait !== undefined && this.dice.chance(0.3)) return;
    const kept = world.directories().find(({ volume }) => volume === wait?.former?.name)?.volume;
    const chosen = id ?? kept;
    if (chosen !== undefined) world.choose(claim, chosen);
    else if (world.dataOf(claim) === undefined) world.provision(claim, true);
    world.startedEmpty.delete(world.cluster.bound.get(claim)?.name ?? "");
    world.settle(claim);
  }

  /** The state forgets what `removeLossesFromState` removes, and `up` adds what it then lacks. */
  private deploy({ survey, losses }: MachinePlan) {
    const { state } = this.view;
    const replaced = listOutdatedInState(survey);
    const stays = Object.entries(state?.vms ?? {}).filter(
      ([name, { host }]) => !replaced.includes(name) && !losses.reinstalled.includes(host),
    );
    this.world.deploy(state && { ...state, vms: Object.fromEntries(stays) });
    const empty = this.world.reconcile();
    // The present release recovers only after `backup setup`.
    if (!this.world.hasEarlierRelease) this.world.cluster.backups = "agent";
    return empty;
  }

  /** As in recovery/commands/recover/vmSteps.ts. A kill can leave out any host, and the cluster. */
  private markReplacedVms(isInterrupted: boolean) {
    const { cluster, openHosts, vms } = this.world;
    const marks = [
      ...openHosts.flatMap(({ name: host, marks: text }) =>
        parseVmMarks(text).map((mark) => ({ ...mark, host })),
      ),
      ...Object.values(vms).flatMap(({ name, identity }) =>
        identity?.generation ? toVmMark(name, identity) : [],
      ),
    ];
    const reached = openHosts.filter(() => !isInterrupted || this.dice.chance(0.7));
    for (const host of reached) host.marks = formatVmMarksOfHost(marks, host.name);
    if (reached.length < openHosts.length || (isInterrupted && this.dice.chance(0.3))) return;
    cluster.marks = formatVmMarks([...parseVmMarks(cluster.marks), ...marks]);
    for (const { vm, at, identity } of marks) {
      if (vm !== "kc1" || !identity?.isKept) continue;
      if (cluster.isRestored && at <= seconds(cluster.began)) continue;
      Object.assign(cluster, { isRestored: true, began: at * 1000 });
    }
  }
}
