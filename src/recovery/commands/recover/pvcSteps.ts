/** The steps of a recovery that give the PVCs their data. steps.ts has their order. */
import { isDeepStrictEqual } from "node:util";
import { hasReason } from "../../../base/errors";
import type { ProviderError } from "../../../base/errors";
import { adviseOnDirectories, describeDirectory } from "../../../pvcs/clients/directories";
import type { VolumeDirectory } from "../../../pvcs/clients/directories";
import { withLikelyPvcs } from "../../../pvcs/clients/directoryOwners";
import { isVolumeBound, listPersistentVolumes, pvcTitle } from "../../../clients/kube/volumes";
import { forgetOwedData, listOwedData } from "../../../pvcs/clients/owed/records";
import { readOwedPvc } from "../../../pvcs/clients/owed/savedPvc";
import { ownCommand } from "../../../contract/commands";
import { errorText } from "../../../contract/errors";
import { continueOwedDataCommand, describeDataSource } from "../../../pvcs/contract/owedData";
import { plural } from "../../../contract/plural";
import type { PlannedData } from "../../contract/recovery";
import { owePlannedData, storeDataOfRecovery } from "../../provider/recover";
import type { Context } from "../../../provider/lifecycle/resource";
import { findStrayDirectories } from "../../../pvcs/observation/directories";
import { discardInterim } from "../../../pvcs/commands/interim";
import { withPvcWork } from "../../../pvcs/commands/work";
import type { PvcWorkWithHosts } from "../../../pvcs/commands/work";
import { findGiteaDirectory } from "../../../pvcs/commands/giteaPvc";
import { withSiteHosts } from "../../../commands/stack/siteHosts";
import { asFault, asWarning } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import { describePvcFate, describeOtherData, offerToGoOn } from "./pvcText";
import { settleNamespaces } from "./cluster/pvcs";
import { surveyVolumes } from "./cluster/volumes";
import { CONTINUE_RECOVERY } from "./runs";
import type { Recovery } from "./runs";
import { surveySiteMembers } from "./site";

const POD_START_MS = 600_000;
const STRAYS =
  "These directories stay on their disks without a volume. They may have an app's newest data:";

/** What has become of the PVCs that the plan gives data. */
export interface GivenData {
  /** The PVCs that exist, and whose pods cannot start. */
  waiting: string[];
  /** Lost PVCs that the plan could not see, and that get nothing. */
  unplanned: string[];
  /** By namespace. Only the user can mend these. */
  failures: Map<string, ProviderError>;
}

const withWork = <T>(site: Recovery, use: (work: PvcWorkWithHosts) => Promise<T>): Promise<T> =>
  withSiteHosts(site, (context) =>
    withPvcWork(context, (work) => use({ ...work, podStartMs: POD_START_MS })),
  );

/** Stores the records in a cluster that runs. Any other gets them when its API first answers. */
export async function holdPvcs(recovery: Recovery): Promise<void> {
  if (recovery.record.owed.length === 0) return;
  await withSiteHosts(recovery, async (context) => {
    const controller = (await surveySiteMembers(context, recovery.model)).find(
      (one) => one.answers,
    );
    if (controller !== undefined) await storeDataOfRecovery(context, controller.host);
  });
}

/** Throws after a failure that a repeat can mend. The PVCs wait meanwhile. */
export async function givePvcsTheirData(recovery: Recovery): Promise<GivenData> {
  const { terminal, model, plan } = recovery;
  if (model.cluster === undefined) return { waiting: [], unplanned: [], failures: new Map() };
  const given = await withWork(recovery, async (work) => {
    const { planned, unplanned } = await selectLostPvcs(work.call, recovery);
    await owePlannedData(work, planned);
    for (const { claim, source, filled } of planned) {
      // Its worker may be lost, with a part of the backup.
      const isBegun = plan.facts.owed.some((one) => one.pvc === pvcTitle(claim) && one.isBegun);
      if (source.kind === "backup" && !filled && !isBegun) await discardInterim(work, claim);
    }
    const print = (line: string): void => terminal.print(line);
    const { waiting, failures } = await settleNamespaces(work, planned, print);
    return { waiting: [...waiting, ...unplanned], unplanned, failures };
  });
  const failures = [...given.failures.values()];
  if (failures.every((one) => hasReason(one, "input", "data-loss", "unconfirmed"))) return given;
  for (const error of failures) terminal.note(`error: ${errorText(error)}`);
  const what = `the cluster runs, but ${plural(given.waiting.length, "PVC")} did not get the data`;
  throw new CliError(what, EXIT.failed, CONTINUE_RECOVERY);
}

/** A plan that could not read the cluster holds only for the PVCs that turn out to be lost. */
export async function selectLostPvcs(
  context: Context,
  { plan, record }: Recovery,
): Promise<{ planned: readonly PlannedData[]; unplanned: string[] }> {
  if (plan.facts.cluster.state !== "not read") return { planned: record.owed, unplanned: [] };
  const objects = context.pool.cluster().objects(context);
  const bound = (await listPersistentVolumes(objects)).filter(isVolumeBound);
  const volumes = await surveyVolumes(context, bound, { vms: [], isCephLost: false, hasApi: true });
  const records = await listOwedData(objects);
  const planned = record.owed.filter(({ claim, source }) => {
    const waits = records.find((one) => pvcTitle(one.claim) === pvcTitle(claim));
    if (waits !== undefined) return isDeepStrictEqual(waits.source, source);
    return volumes.some((one) => one.pvc === pvcTitle(claim) && one.data === "gone" && !one.doubt);
  });
  const known = [...planned, ...records].map(({ claim }) => pvcTitle(claim));
  const lost = volumes.filter(({ data }) => data === "gone").map(({ pvc }) => pvc);
  return { planned, unplanned: lost.filter((pvc) => !known.includes(pvc)) };
}

/** Call it when all apps are ready. A PVC that is still missing has left the tree. */
export async function forgetUnmadePvcs(recovery: Recovery): Promise<void> {
  const { terminal, record, plan } = recovery;
  if (record.owed.length === 0) return;
  const planned = record.owed.map(({ claim }) => pvcTitle(claim));
  await withWork(recovery, async ({ objects }) => {
    for (const one of await listOwedData(objects)) {
      const pvc = pvcTitle(one.claim);
      if (!planned.includes(pvc) || plan.facts.stated.includes(pvc)) continue;
      if ((await readOwedPvc(objects, one)) !== undefined) continue;
      await forgetOwedData(objects, one);
      terminal.print(`${pvc} is not restored: no app has made that PVC. Its backups stay.`);
    }
  });
}

/** The PVCs that lack their data, each with a fault that says what the user can do. */
export async function findDataStillMissing(
  recovery: Recovery,
  { unplanned, failures }: GivenData,
): Promise<{ pvcs: string[]; findings: StackFinding[] }> {
  if (recovery.model.cluster === undefined) return { pvcs: [], findings: [] };
  const { pvcs, facts } = recovery.plan;
  const faults = new Map<string, [what: string, ...remedy: string[]]>();
  for (const pvc of unplanned) {
    faults.set(pvc, [`The data of ${pvc} is lost too.`, `For a plan: ${ownCommand("recover")}`]);
  }
  for (const { claim, source } of await withWork(recovery, (work) => listOwedData(work.objects))) {
    const waits = `${pvcTitle(claim)} still waits for ${describeDataSource(source)}`;
    const { what, remedy = `To go on: ${continueOwedDataCommand({ claim, source })}` } =
      failures.get(claim.namespace) ?? {};
    faults.set(pvcTitle(claim), [what ? `${waits}: ${what}` : `${waits}.`, remedy]);
  }
  for (const one of pvcs.filter(({ action }) => action === "undecided")) {
    const remedy = [...describeOtherData(one), ...offerToGoOn(one, facts)];
    faults.set(one.pvc, [`${one.pvc} ${describePvcFate(one, facts)}.`, ...remedy]);
  }
  return {
    pvcs: [...faults.keys()],
    findings: [...faults].map(([pvc, texts]) => asFault("data", `data of ${pvc}`, ...texts)),
  };
}

/**
 * Names each directory that no PVC has got, with its commands. Call it when the apps have made
 * their PVCs. A disk that is not read may lack data or have newer data, so it is a finding too.
 */
export async function findDataLeftOnDisks(recovery: Recovery): Promise<StackFinding[]> {
  if (recovery.model.cluster === undefined) return [];
  return withSiteHosts(recovery, async (context) => {
    const { directories, unread } = await findStrayDirectories(context, "whole");
    const findings = unread.map(({ vm, failure = `${vm} does not answer over SSH` }) => {
      const part = `the disks of ${vm}`;
      const remedy = `They may have an app's newest data. To search again: ${ownCommand("status")}`;
      return asFault("read", part, `Not read: ${part}\n${failure}`, remedy);
    });
    const strays = selectAppDirectories(directories, recovery);
    if (strays.length === 0) return findings;
    const objects = context.pool.cluster().objects(context);
    const advice = adviseOnDirectories(await withLikelyPvcs(objects, strays));
    const what = [STRAYS, ...strays.map(describeDirectory)].join("\n");
    return [asWarning("data", "directories without a volume", what, ...advice), ...findings];
  });
}

/**
 * Takes each pod from the plan, because the kubelet has forgotten it by now. Leaves out the former
 * directory of Gitea: `up` has filled a new volume for it.
 */
function selectAppDirectories(
  directories: readonly VolumeDirectory[],
  { model, plan }: Recovery,
): VolumeDirectory[] {
  const ofGitea = findGiteaDirectory(model, plan.facts.directories);
  return directories
    .filter(({ volume, isEmpty }) => !isEmpty && volume !== ofGitea?.volume)
    .map((directory) => {
      const pod = plan.facts.directories.find(({ volume }) => volume === directory.volume)?.pod;
      return pod === undefined ? directory : { ...directory, pod };
    });
}
