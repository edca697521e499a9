/** The site of a recovery, and what has survived of it. Changes nothing. */
import { hostNameNow } from "../../../base/configSchema";
import type { ProviderConfig } from "../../../base/configSchema";
import { goneHostRemedy } from "../../../base/remedies";
import { k0sDataVolumes } from "../../../../components/providerInputs";
import { isController } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { findHighestIdentity, parseVmIdentity } from "../../contract/vmMarks";
import type { Context } from "../../../provider/lifecycle/resource";
import { readVmMarks } from "../../observation/record";
import type { RecordedVm } from "../../observation/namesakes/verdict";
import { lookAtForgottenHost } from "../../../observation/returnedHosts";
import { findAnsweringAddresses, surveyMembers } from "../../provider/recover";
import type { SurveyedMember } from "../../provider/recover";
import type { SiteModel } from "../../../site/model";
import { findClusterBackups } from "../../../backups/commands/cluster/search";
import { selectResources } from "../../../commands/pulumi/resources";
import type { ExportedResource } from "../../../commands/pulumi/stacks";
import type { SiteAccess } from "../../../commands/stack/siteHosts";
import { withRevealedSecrets } from "../../../commands/stack/stack";
import type { StackState } from "../../../commands/stack/state";
import { refuseRecovery } from "../../../commands/terminal/errors";
import { surveyHostForRecovery } from "./cluster/survey";
import type { SurveyedHost } from "./cluster/survey";
import { leaveOutAbandonedVms } from "./losses";
import type { RecordedSite, SiteLosses, SiteReading, SiteSurvey, WitnessBackups } from "./losses";
import type { OwnerChoices } from "./vmText";

export const surveySiteMembers = (
  context: Context,
  { vms }: SiteModel,
): Promise<SurveyedMember[]> => surveyMembers(context, k0sDataVolumes(vms));

/** `scratch`: a private directory. `earlier`: a survey whose list of backups still holds. */
type SurveyOptions = OwnerChoices & { scratch: string; earlier?: WitnessBackups };

/** Tells the site's VMs from abandoned ones. It may ask the backups for that. */
export async function surveySite(
  context: Context,
  site: SiteAccess,
  reading: Omit<SiteReading, "backups">,
  { lostDisk = [], keep = [], abandon = [], scratch, earlier }: SurveyOptions,
): Promise<SiteSurvey> {
  const isNeeded = earlier === undefined && !isAsRecorded(reading);
  const listed = isNeeded ? await listBackupsAsWitnesses(context, site, scratch) : earlier;
  const { backups = [], hasUnlistedBackups = false } = listed ?? {};
  return leaveOutAbandonedVms(
    { ...reading, backups, hasUnlistedBackups },
    { lostDisk, keep, abandon },
  );
}

/** Refuses nothing: a later step does, if it needs the backups. */
async function listBackupsAsWitnesses(
  context: Context,
  { model, flags, signal }: SiteAccess,
  scratch: string,
): Promise<WitnessBackups> {
  if (model.cluster === undefined) return { backups: [] };
  const remarks: string[] = [];
  const search = { model, flags, scratch, signal, skipsUnreadable: true, remarks };
  const backups = await findClusterBackups(context, search);
  return { backups, hasUnlistedBackups: remarks.length > 0 };
}

/** Whether each host of the state has its VMs. Then no namesake can have taken the place of one. */
export function isAsRecorded({
  recorded,
  hosts,
  forgotten,
}: Omit<SiteReading, "backups">): boolean {
  if (recorded === undefined || forgotten.length > 0) return false;
  // An old state can lack the host on which the site has gone on.
  if (hosts.some(({ name }) => !(name in recorded.hosts))) return false;
  const hasVm = ([vm, host]: [string, string]): boolean =>
    hosts.some(({ name, vms }) => name === host && vm in vms);
  const isThere = (host: string): boolean =>
    hosts.some(({ name, hasRecords }) => name === host && hasRecords);
  return Object.keys(recorded.hosts).every(isThere) && Object.entries(recorded.vms).every(hasVm);
}

/** Refuses if a host is silent. Call it first: other reads fail with advice that is for `up`. */
export async function readSite(
  context: Context,
  { model, config }: SiteAccess,
  state: StackState | undefined,
): Promise<Omit<SiteReading, "backups">> {
  const forgotten = model.hypervisors.filter(({ forget }) => forget).map(({ name }) => name);
  const open = model.hypervisors.filter(({ forget, maintenance }) => !forget && !maintenance);
  if (open.length === 0) {
    refuseRecovery(
      "each hypervisor has forget: true or maintenance: true",
      "If one of them is back, remove that key from it, and give it the VMs. The recovery keeps " +
        "its old disks.\n  Otherwise, add a host. Or install one again, which erases its disks, " +
        "and set its new hostKey in place of that key.",
    );
  }
  const running = model.vms.filter((vm) => vm.running).map(({ name }) => name);
  const answers = await Promise.all(
    open.map(({ name }) => surveyHostForRecovery(context, name, running)),
  );
  const hosts = answers.map((host): SurveyedHost => {
    if (!("silence" in host)) return host;
    refuseRecovery(host.silence, unreadHostRemedy(host.name, forgotten));
  });
  return {
    forgotten,
    hosts,
    vms: model.vms.map(({ name, hypervisor, ip }) => ({ name, host: hypervisor, address: ip })),
    members: withoutLostK0sData(await surveySiteMembers(context, model), hosts, model),
    marks: await readVmMarks(context),
    recorded: state && readRecordedSite(state, config),
  };
}

/** The survey of a stopped member takes a missing image for one that it cannot read. */
function withoutLostK0sData(
  members: readonly SurveyedMember[],
  hosts: readonly SurveyedHost[],
  { vms }: SiteModel,
): SurveyedMember[] {
  const dataVolumes = k0sDataVolumes(vms);
  const found = hosts.flatMap((host) => host.found);
  return members.map((member) => {
    const own = found.find(({ name, host }) => name === member.name && host === member.host);
    const volume = own?.volumes.find(({ image }) => image === dataVolumes[member.name]?.image);
    return volume?.isMissing === true ? { ...member, data: "no" } : member;
  });
}

/** Without the advice of `maintenance`, with which a recovery could not go on. */
export function unreadHostRemedy(host: string, forgotten: readonly string[] = []): string {
  const lines = [`If ${host} comes back, nothing on it is lost: start it.`, goneHostRemedy(host)];
  const ifBack = (other: string): string =>
    `If ${other} is back, remove its forget: true, and it can take the VMs. Do not install it ` +
    "again: its old disks may have last writes, and the recovery keeps them.";
  return [...lines, ...forgotten.map(ifBack)].join("\n  ");
}

/** The volumes count too, because the state has them before their VM. */
function listRecordedVms(
  resources: readonly ExportedResource[],
  config: ProviderConfig,
): Record<string, RecordedVm> {
  const parts = [
    ...selectResources(resources, "Volume").map((one) => ({
      ...one,
      vm: one.inputs.vm,
      identity: parseVmIdentity(one.outputs.identity),
    })),
    ...selectResources(resources, "MicroVm").map((one) => ({
      ...one,
      vm: one.inputs.name,
      identity: undefined,
    })),
  ];
  const recorded: Record<string, RecordedVm> = {};
  for (const { vm = "", inputs, outputs, identity } of parts) {
    const known = (recorded[vm] ??= { hosts: [], machineId: inputs.machineId });
    known.identity = findHighestIdentity([known.identity, identity]);
    // The input `movedFrom` can stay in the site long after the move.
    for (const host of [inputs.host, outputs.movedFrom]) {
      if (host !== undefined) known.hosts.push(hostNameNow(config, host));
    }
  }
  return recorded;
}

function readRecordedSite(state: StackState, now: ProviderConfig): RecordedSite {
  const { resources, config } = state;
  const identities = listRecordedVms(state.declared ?? [], now);
  const site: RecordedSite = {
    hosts: {},
    vms: {},
    identities,
    controllers: [],
    caFingerprint: undefined,
  };
  for (const { inputs, outputs } of selectResources(resources, "Hypervisor")) {
    const { host: former = "" } = inputs;
    const host = hostNameNow(now, former);
    const hasSameKey = config.hosts[former]?.hostKey === now.hosts[host]?.hostKey;
    site.hosts[host] = { machineId: outputs.machineId ?? "", hasSameKey };
  }
  for (const { inputs } of selectResources(resources, "MicroVm")) {
    site.vms[inputs.name ?? ""] = hostNameNow(now, inputs.host ?? "");
  }
  for (const { inputs, outputs } of selectResources(withRevealedSecrets(resources), "K0sCluster")) {
    if (inputs.members === undefined) throw new Error("the state lacks the members of the cluster");
    site.caFingerprint = outputs.caFingerprint || undefined;
    site.controllers = Object.values(inputs.members)
      .filter(({ role }) => isController(role))
      .map(({ address }) => address);
  }
  return site;
}

/** `forget: true` is only the user's word. A VM that still answers is not lost. */
export async function refuseAnsweringVms(
  context: Context,
  { hypervisors }: SiteModel,
  { hosts, forgotten, vms: all }: SiteSurvey,
  { newVms, unreplaced }: SiteLosses,
): Promise<void> {
  const remedy =
    "If the former host works, undo the edit of the site. Otherwise, switch that host off, and " +
    "repeat this command.";
  for (const host of forgotten) {
    const fault = await lookAtForgottenHost(
      context,
      host,
      all.map(({ name }) => name),
    );
    if (fault !== undefined) refuseRecovery(`${host} answers, and its VMs may still run`, remedy);
  }
  for (const { name: host } of hosts) {
    const mode = hypervisors.find(({ name }) => name === host)?.checks.address;
    if (mode === "off" || mode === "warn") continue;
    const vms = [...newVms.filter((vm) => vm.host === host), ...unreplaced];
    const used = await findAnsweringAddresses(
      context,
      host,
      vms.map(({ address }) => address),
    );
    if (used.length === 0) continue;
    const names = vms.filter(({ address }) => used.includes(address)).map(({ name }) => name);
    refuseRecovery(
      `${list(names)} may still run: ${host} gets an answer from ${list(used)}`,
      remedy,
    );
  }
}
