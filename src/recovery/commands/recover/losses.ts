/**
 * Decides what a site has lost. Pure. Whatever could not be read counts as surviving.
 *
 * Example: hv2 has `forget: true`, and the site now has kc1 and kw2 on hv1, which lacks them. So
 * both VMs are lost. kc1 was the only controller, so the cluster is lost too. The same holds if hv1
 * has VMs of these names that the site has abandoned: recovery/observation/namesakes/verdict.ts.
 */
import { moveRecordPath } from "../../../clients/host/vmPlace";
import { quorumSize } from "../../../clients/k0s/members";
import { ownCommand } from "../../../contract/commands";
import { isController } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { makeVmIdentity, toVmMark } from "../../contract/vmMarks";
import type { VmIdentity } from "../../contract/vmMarks";
import type { SurveyedMember } from "../../provider/recover";
import type { ClusterBackupName, KnownControllers } from "../../../backups/commands/cluster/lines";
import { refuseRecovery } from "../../../commands/terminal/errors";
import type { SurveyedHost } from "./cluster/survey";
import { lostImageRemedy } from "../../observation/namesakes/reasons";
import { judgeFoundVms } from "../../observation/namesakes/verdict";
import type { JudgedVm, KnownVmMark, RecordedVm } from "../../observation/namesakes/verdict";
import {
  refuseDoubtfulVms,
  refuseLiveAbandonedVms,
  refuseUnfitChoices,
  repeatWith,
} from "./vmText";
import type { OwnerChoices } from "./vmText";

export interface PlacedVm {
  name: string;
  host: string;
  address: string;
}

/** What the state has of the site. */
export interface RecordedSite {
  hosts: Record<string, { machineId: string; hasSameKey: boolean }>;
  /** VM -> its host. */
  vms: Record<string, string>;
  identities: Record<string, RecordedVm>;
  /** The addresses of the controllers. */
  controllers: string[];
  caFingerprint: string | undefined;
}

export interface WitnessBackups {
  /** Those of the cluster that could be listed. Their tags have marks. */
  backups: readonly ClusterBackupName[];
  /** The bucket or a host has not answered. */
  hasUnlistedBackups?: boolean;
}

/** The site as it was read, with each VM that has the right name. */
export interface SiteReading extends WitnessBackups {
  /** The hosts with `forget: true`. */
  forgotten: string[];
  /** Those that have answered. */
  hosts: SurveyedHost[];
  /** As the site places them. */
  vms: PlacedVm[];
  members: SurveyedMember[];
  /** Undefined without a state. */
  recorded: RecordedSite | undefined;
  /** Those on the hosts. */
  marks: KnownVmMark[];
}

/** Its hosts lack the abandoned VMs, and those with a lost image. */
export interface SiteSurvey extends SiteReading {
  judged: JudgedVm[];
  choices: OwnerChoices;
}

export interface SiteLosses {
  /** Forgotten hosts that the state still has. */
  gone: string[];
  /** Hosts that are not the machine, or lack the disk, that the state has recorded. */
  reinstalled: string[];
  /** The VMs that no host has. */
  newVms: PlacedVm[];
  /** The VMs that the site leaves on a forgotten host. */
  unreplaced: PlacedVm[];
  isClusterLost: boolean;
}

/** Whether a host may have taken the successors of the VMs with it. */
export const hasLostHost = ({ forgotten, hosts }: SiteReading): boolean =>
  forgotten.length > 0 || hosts.some(({ hasRecords }) => !hasRecords);

const listKnownMarks = ({ marks, backups }: SiteReading): KnownVmMark[] => [
  ...marks,
  ...backups.flatMap((one) => one.marks ?? []),
];

/** Tells the site's VMs from their namesakes. All further decisions see only the former. */
export function leaveOutAbandonedVms(reading: SiteReading, choices: OwnerChoices): SiteSurvey {
  const { hosts, vms, members, recorded } = reading;
  const judged = judgeFoundVms({
    found: hosts.flatMap(({ found }) => found),
    placed: Object.fromEntries(vms.map(({ name, host }) => [name, host])),
    recorded: recorded?.identities,
    marks: listKnownMarks(reading),
    hasLostHost: hasLostHost(reading),
    hasUnlistedBackups: reading.hasUnlistedBackups === true,
    keep: choices.keep ?? [],
    abandon: choices.abandon ?? [],
  });
  const isAmong = (all: readonly JudgedVm[], vm: string, host: string): boolean =>
    all.some((one) => one.name === vm && one.host === host);
  const abandoned = judged.filter(({ verdict }) => verdict === "abandoned");
  const unusable = [...abandoned, ...listVmsWithLostImages({ judged, vms })];
  return {
    ...reading,
    judged,
    choices,
    hosts: hosts.map((host) => {
      const own = Object.entries(host.vms).filter(([vm]) => !isAmong(unusable, vm, host.name));
      return { ...host, vms: Object.fromEntries(own) };
    }),
    members: members.map((member): SurveyedMember => {
      if (!isAmong(abandoned, member.name, member.host)) return member;
      const unread = { caFingerprint: undefined, peers: undefined, isBeingRestored: false };
      return { ...member, ...unread, data: "no", answers: false, isReachable: false };
    }),
  };
}

/** The VMs that a host has where the site places them. */
export const listPlacedVms = ({ judged, vms }: Pick<SiteSurvey, "judged" | "vms">): JudgedVm[] =>
  judged.filter((one) => vms.some(({ name, host }) => name === one.name && host === one.host));

export const listAbandonedInTheWay = (survey: SiteSurvey): JudgedVm[] =>
  listPlacedVms(survey).filter(({ verdict }) => verdict === "abandoned");

export const listVmsWithLostImages = (survey: Pick<SiteSurvey, "judged" | "vms">): JudgedVm[] =>
  listPlacedVms(survey).filter(
    ({ verdict, volumes }) => verdict !== "abandoned" && volumes.some(({ isMissing }) => isMissing),
  );

export const listMissingVolumes = ({ volumes }: JudgedVm): string[] =>
  volumes.filter(({ isMissing }) => isMissing).map(({ key }) => key);

export const listKeptVms = (survey: SiteSurvey): JudgedVm[] =>
  listPlacedVms(survey).filter(({ name }) => survey.choices.keep?.includes(name));

/** The VMs that get new disks in place, and those that a state may have on another host. */
export function listOutdatedInState(survey: SiteSurvey): string[] {
  const { vms, recorded } = survey;
  const misplaced = vms.filter(({ name, host }) => (recorded?.vms[name] ?? host) !== host);
  const inPlace = [...listAbandonedInTheWay(survey), ...listVmsWithLostImages(survey)];
  return [...misplaced, ...inPlace].map(({ name }) => name);
}

/** It takes no marks: a recovery copies those of a rehearsal from the bucket to the hosts. */
export function listKnownControllers(survey: SiteSurvey): KnownControllers {
  const { judged, members, recorded } = survey;
  const names = members.filter(({ role }) => isController(role)).map(({ name }) => name);
  const inState = names.map((name) => ({ name, identity: recorded?.identities[name]?.identity }));
  const onDisks = listPlacedVms(survey).filter(({ verdict }) => verdict !== "abandoned");
  return {
    own: [...inState, ...onDisks].flatMap(({ name, identity }) =>
      identity && names.includes(name) ? { name, identity } : [],
    ),
    abandonedOn: judged
      .filter(({ name, verdict }) => verdict === "abandoned" && names.includes(name))
      .map(({ host }) => host),
  };
}

/**
 * What a recovery writes before its first change: all known marks, the identities that the new VMs
 * will replace, and the owner's word. A lost VM gets no successor here, because its host may return
 * until one exists. `draw`: makes an ID.
 */
export function planVmMarks(
  survey: SiteSurvey,
  { newVms }: SiteLosses,
  draw: () => Pick<VmIdentity, "vmId" | "since">,
): { marks: KnownVmMark[]; kept: (JudgedVm & { identity: VmIdentity })[] } {
  const known = listKnownMarks(survey);
  const listIdentities = (vm: string): (VmIdentity | undefined)[] => {
    const inState = survey.recorded?.identities[vm];
    const all = [
      ...known.filter((mark) => mark.vm === vm),
      ...survey.judged.filter(({ name }) => name === vm),
      ...(inState ? [inState] : []),
    ];
    return all.map(({ identity }) => identity);
  };
  const kept = listKeptVms(survey).map((vm) => ({
    ...vm,
    identity: makeVmIdentity(listIdentities(vm.name), { ...draw(), isKept: true }),
  }));
  // No disks have these identities. They make a repeated run judge the old VMs in the same way.
  const byOwner = survey.judged.filter(
    ({ verdict, reason }) => verdict === "abandoned" && reason === "owner",
  );
  const planned = newVms
    .filter(
      ({ name }) => byOwner.some((vm) => vm.name === name) && !survey.choices.keep?.includes(name),
    )
    .map(({ name }) => toVmMark(name, makeVmIdentity(listIdentities(name), draw())));
  const replaced = newVms.flatMap(({ name }) =>
    listIdentities(name).flatMap((identity) => (identity ? toVmMark(name, identity) : [])),
  );
  const ofKept = kept.map(({ name, identity }) => toVmMark(name, identity));
  return { marks: [...known, ...replaced, ...planned, ...ofKept], kept };
}

export function findSiteLosses(survey: SiteSurvey): SiteLosses {
  const { forgotten, hosts, vms, recorded, judged, choices } = survey;
  refuseUnmountedDisks(survey, choices.lostDisk ?? []);
  const placed = listPlacedVms(survey);
  refuseUnfitChoices(choices, judged, placed);
  refuseDoubtfulVms(placed, choices);
  refuseMissingImages(listVmsWithLostImages(survey), choices.lostDisk ?? []);
  const absent = vms.filter(({ name, host }) => {
    const own = hosts.find((one) => one.name === host);
    return own === undefined ? forgotten.includes(host) : !(name in own.vms);
  });
  const losses = {
    gone: forgotten.filter((name) => recorded?.hosts[name] !== undefined),
    reinstalled: hosts.filter((one) => isReinstalled(one, recorded)).map((one) => one.name),
    newVms: absent.filter(({ host }) => !forgotten.includes(host)),
    unreplaced: absent.filter(({ host }) => forgotten.includes(host)),
  };
  for (const vm of absent) refuseSurvivorElsewhere(vm, survey);
  for (const vm of vms) refuseOutdatedCopy(vm, hosts);
  refuseLiveAbandonedVms(judged, placed, choices);
  return { ...losses, isClusterLost: hasLostCluster(survey) };
}

function isReinstalled(
  { name, machineId, hasRecords }: SurveyedHost,
  recorded: RecordedSite | undefined,
): boolean {
  const before = recorded?.hosts[name];
  return before !== undefined && (before.machineId !== machineId || !hasRecords);
}

function refuseUnmountedDisks({ hosts, recorded }: SiteSurvey, lostDisks: readonly string[]): void {
  const isSameMachine = ({ name, machineId }: SurveyedHost): boolean =>
    recorded?.hosts[name]?.machineId === machineId && recorded.hosts[name].hasSameKey;
  const names = hosts
    .filter((one) => !one.hasRecords && isSameMachine(one))
    .map(({ name }) => name);
  if (names.every((name) => lostDisks.includes(name))) return;
  refuseRecovery(
    `the records on ${list(names)} are gone, but NixOS was not installed again`,
    "If the disk of /var/lib is only not mounted, mount it. If that disk is lost, run: " +
      ownCommand(`recover --lost-disk ${[...new Set([...lostDisks, ...names])].join(" ")}`),
  );
}

/** Only the owner knows whether an image is lost, or only moved or not mounted. */
function refuseMissingImages(vms: readonly JudgedVm[], lostDisks: readonly string[]): void {
  const running = vms.find(({ isRunning }) => isRunning);
  if (running !== undefined) {
    refuseRecovery(
      `the image of ${list(listMissingVolumes(running))} is missing on ${running.host}, but ` +
        `${running.name} still runs, and may have it open`,
      `To see how to keep that data: ${ownCommand("up")}`,
    );
  }
  const unconfirmed = vms.flatMap(({ host, volumes }) =>
    volumes
      .filter(({ key, isMissing }) => isMissing && !lostDisks.includes(key))
      .map(({ key, image }) => ({ key, title: `${key} (${image} on ${host})` })),
  );
  if (unconfirmed.length === 0) return;
  refuseRecovery(
    `the image of ${list(unconfirmed.map(({ title }) => title))} is missing`,
    lostImageRemedy([...lostDisks, ...unconfirmed.map(({ key }) => key)]),
  );
}

/** It would pass for surviving data, though a backup may be newer. */
function refuseOutdatedCopy({ name, host }: PlacedVm, hosts: readonly SurveyedHost[]): void {
  if (!hosts.some((one) => one.name === host && one.outdated.includes(name))) return;
  refuseRecovery(
    `${host} has an outdated copy of ${name}, which a move has left`,
    `To go on with that data, delete ${moveRecordPath(name)} on ${host}, and add --keep ${name}. ` +
      "To use the backups instead, erase it: " +
      `${ownCommand(`purge --erase ${name} --host ${host}`)}\n  Then repeat this command.`,
  );
}

function refuseSurvivorElsewhere({ name, host }: PlacedVm, survey: SiteSurvey): void {
  const other = survey.hosts.find(({ vms }) => name in vms)?.name;
  if (other === undefined) return;
  const judged = survey.judged.find((vm) => vm.name === name && vm.host === other);
  const remedy = `Set hypervisor: ${other} for it. You can move it after the recovery.`;
  const place = `the site has it on ${host}, but it is on ${other}`;
  if (judged === undefined || judged.verdict === "own") {
    refuseRecovery(`${name} is not lost: ${place}`, remedy);
  }
  refuseRecovery(
    `${name} may not be lost: ${place}`,
    `${remedy}\n  If an earlier recovery has replaced the VM on ${other}:\n  ` +
      repeatWith(survey.choices, "abandon", [`${other}/${name}`]),
  );
}

/** Whether the controllers that may have data are too few for a quorum. */
export function hasLostCluster({
  members,
  recorded,
}: Pick<SiteSurvey, "members" | "recorded">): boolean {
  const controllers = members.filter(({ role }) => isController(role));
  if (controllers.length === 0 || controllers.some(({ answers }) => answers)) return false;
  if (controllers.some(({ isBeingRestored }) => isBeingRestored)) return true;
  const survivors = controllers.filter(({ data }) => data !== "no").map(({ address }) => address);
  const listed = controllers.flatMap(({ peers }) => (peers ? [peers] : []));
  // Without etcd's own list, either the state or the site can be the outdated one.
  const assumed = [controllers.map(({ address }) => address), recorded?.controllers ?? []];
  return !(listed.length > 0 ? listed : assumed).some(
    (voters) => voters.filter((one) => survivors.includes(one)).length >= quorumSize(voters.length),
  );
}

/** Throws unless a lost cluster can be replaced: by its backup, or by a new one. */
export function requireReplaceableCluster(survey: SiteSurvey): void {
  const { members, forgotten } = survey;
  const controllers = members.filter(({ role }) => isController(role));
  if (controllers.every(({ host }) => forgotten.includes(host))) {
    const names = list(controllers.map(({ name }) => name));
    refuseRecovery(
      "the site has no controller on a host that remains",
      `Set another hypervisor for ${names}, and run: ${ownCommand("recover")}`,
    );
  }
  const stopped = members.filter(
    ({ running, host }) => running === false && !forgotten.includes(host),
  );
  if (stopped.length > 0) {
    refuseRecovery(
      `the site stops ${list(stopped.map(({ name }) => name))}, but each member must take part`,
      "Remove running: false until the recovery has ended, and repeat this command.",
    );
  }
  refuseUnknownVms(survey);
}

/** A VM that is no member by this site may be a controller of a cluster that works. */
function refuseUnknownVms({ members, hosts, vms, recorded }: SiteSurvey): void {
  const lacksController = recorded?.controllers.some(
    (one) => !members.some(({ address, role }) => address === one && isController(role)),
  );
  const known = (lacksController ? members : vms).map(({ name }) => name);
  const others = hosts.flatMap((host) => Object.keys(host.vms)).filter((vm) => !known.includes(vm));
  if (others.length === 0) return;
  refuseRecovery(
    `the hosts have VMs that may be controllers which the site lacks: ${list(others)}`,
    "Use the newest site, and keep its VMs and their roles until the recovery has ended.",
  );
}
