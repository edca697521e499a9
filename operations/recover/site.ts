/** The site of a recovery, and what has survived of it. Changes nothing. */
import { z } from "zod";
import { hostNameNow } from "../../base/configSchema";
import type { ProviderConfig } from "../../base/configSchema";
import { goneHostRemedy } from "../../base/remedies";
import { urnPrefixForStack } from "../../base/urn";
import { within } from "../../base/wait";
import { clusterJson, k0sDataVolumes } from "../../components/providerInputs";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import type { Context } from "../../provider/lifecycle/resource";
import { lookAtForgottenHost } from "../../provider/resources/hypervisor/returned";
import type { SiteModel } from "../../site/model";
import { readProjectName } from "../pulumi/runner";
import { K0S_CLUSTER_TYPE } from "../stack/cluster";
import { hostsConfig } from "../stack/site";
import { StackHosts } from "../stack/stackHosts";
import type { StackFlags, StackState } from "../stack/state";
import { bareStackName } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { findAnsweringAddresses, surveyHostForRecovery, surveyMembers } from "./cluster/survey";
import type { SurveyedHost, SurveyedMember } from "./cluster/survey";
import { refuseRecovery } from "./losses";
import type { RecordedSite, SiteLosses, SiteSurvey } from "./losses";

/** A large claim takes days over a slow line. */
const WORK_SECONDS = 20 * 24 * 3600;
const STEP_SECONDS = 1800;

/** The hosts are those of the site file, because the state has their old keys, or none. */
export interface SiteToRecover {
  terminal: Terminal;
  flags: StackFlags;
  model: SiteModel;
  config: ProviderConfig;
  signal: AbortSignal;
}

export async function openSiteToRecover(
  site: Omit<SiteToRecover, "config">,
): Promise<SiteToRecover> {
  const { flags, model } = site;
  const cluster = model.cluster && clusterJson(model);
  return { ...site, config: await hostsConfig(flags.directory, flags.stack, model, cluster) };
}

/** Runs the work with new connections, because each step changes what the last one has read. */
export async function withSiteHosts<T>(
  { terminal, flags, config, signal }: SiteToRecover,
  work: (context: Context) => Promise<T>,
): Promise<T> {
  const project = readProjectName(flags.directory);
  const prefix = urnPrefixForStack({ stack: bareStackName(flags.stack), project });
  const hosts = new StackHosts({ config, prefix, resources: [] }, signal);
  hosts.pool.isChanging = true;
  const context = hosts.context(`${prefix}${K0S_CLUSTER_TYPE}::cluster`, (text) =>
    terminal.note(text),
  );
  try {
    return await work({ ...within(context, WORK_SECONDS), workSeconds: STEP_SECONDS });
  } finally {
    await hosts.pool.clusterLock.release();
    hosts.close();
  }
}

export const surveySiteMembers = (
  context: Context,
  { vms }: SiteModel,
): Promise<SurveyedMember[]> => surveyMembers(context, k0sDataVolumes(vms));

/** Throws if a host is silent. */
export async function surveySite(
  context: Context,
  { model, config }: SiteToRecover,
  state: StackState | undefined,
): Promise<SiteSurvey> {
  const open = model.hypervisors.filter(({ forget, maintenance }) => !forget && !maintenance);
  if (open.length === 0) {
    refuseRecovery(
      "each hypervisor has forget: true or maintenance: true",
      "Remove that key from a host that is installed again, and set its new hostKey. " +
        "Or add a host.",
    );
  }
  const answers = await Promise.all(open.map(({ name }) => surveyHostForRecovery(context, name)));
  const hosts = answers.map((host): SurveyedHost => {
    if ("silence" in host) refuseRecovery(host.silence, unreadHostRemedy(host.name));
    return host;
  });
  return {
    forgotten: model.hypervisors.filter(({ forget }) => forget).map(({ name }) => name),
    hosts,
    vms: model.vms.map(({ name, hypervisor, ip }) => ({ name, host: hypervisor, address: ip })),
    members: await surveySiteMembers(context, model),
    recorded: state && readRecordedSite(state, config),
  };
}

/** Without the advice of `maintenance`, with which a recovery could not go on. */
export const unreadHostRemedy = (host: string): string =>
  `If ${host} comes back, nothing on it is lost: start it.\n  ${goneHostRemedy(host)}`;

const recordedMembers = z.record(
  z.string(),
  z.object({ address: z.string(), role: z.enum(["controller", "worker", "controller+worker"]) }),
);

function readRecordedSite({ resources, config }: StackState, now: ProviderConfig): RecordedSite {
  const text = (value: unknown): string => (typeof value === "string" ? value : "");
  const site: RecordedSite = { hosts: {}, vms: {}, controllers: [], caFingerprint: undefined };
  for (const { type, inputs, outputs } of resources) {
    const former = text(inputs["host"]);
    const host = hostNameNow(now, former);
    if (type === "microvm:index:Hypervisor") {
      const hasSameKey = config.hosts[former]?.hostKey === now.hosts[host]?.hostKey;
      site.hosts[host] = { machineId: text(outputs["machineId"]), hasSameKey };
    }
    if (type === "microvm:index:MicroVm") site.vms[text(inputs["name"])] = host;
    if (type === K0S_CLUSTER_TYPE) {
      site.caFingerprint = text(outputs["caFingerprint"]) || undefined;
      site.controllers = Object.values(recordedMembers.parse(inputs["members"]))
        .filter(({ role }) => isController(role))
        .map(({ address }) => address);
    }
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
