/**
 * The overview at the top of a comment: one line for each thing that a reviewer must not miss, so
 * that deletions, restarts and blockers are always among the first lines. Pure.
 */
import { keepDeletedPvcRemedy } from "../../../pvcs/contract";
import { describePvcLoss } from "../../../contract/deletedPvcs";
import { formatFluxCounts, isFluxDeletion } from "../../../contract/fluxPlanText";
import type { ClusterAction } from "../../../contract/notices";
import { serviceOutageLines } from "../../../contract/outages";
import { capList, list, plural } from "../../../contract/plural";
import { summarizeError, code } from "../../terminal/escape";
import type {
  Deletion,
  PlannedMachine,
  MachineEffect,
  PreviewModel,
  PlanProblem,
  UnreadHost,
} from "../model";
import { blockedSteps } from "./cluster";
import { allFluxChanges, fluxDataLossItems } from "./flux";

/** Names in one line. The sections below have all. `Data lost` is never shortened. */
const MAX_NAMES = 12;
const MAX_OUTAGE_TEXT = 1000;

const lostVolumes = ({ volumes }: PreviewModel): string[] =>
  volumes.filter(({ losesData }) => losesData).map(({ volume }) => volume);

/** `2 volumes and 1 Kubernetes object`. Empty if no data is lost. */
export function lostData(model: PreviewModel): string[] {
  const all = [
    ...counted(lostVolumes(model), "volume"),
    ...counted(model.claimLosses ?? [], "PVC"),
    ...counted(model.flux?.losses ?? [], "Kubernetes object"),
  ];
  return all.length === 0 ? [] : [list(all)];
}

export const urgentWarnings = ({ warnings }: PreviewModel): PlanProblem[] =>
  warnings.filter(({ needsAttention }) => needsAttention);

export const nonUrgentWarnings = ({ warnings }: PreviewModel): PlanProblem[] =>
  warnings.filter(({ needsAttention }) => !needsAttention);

/** `3 restarts`. Empty if there are none. */
function counted(items: readonly unknown[], noun: string): string[] {
  return items.length === 0 ? [] : [plural(items.length, noun)];
}

export function machinesWithEffect(
  { machines }: PreviewModel,
  ...effects: MachineEffect[]
): PlannedMachine[] {
  return machines.filter(({ effect }) => effects.includes(effect));
}

/** Counts, then a list in the order of importance. */
export function renderPlanOverview(model: PreviewModel): string {
  const { cluster } = model;
  const blocked = (cluster ? blockedSteps(cluster) : []).map(
    ({ names, blockers }) => `${names.join(", ")}: ${blockers.join("; ")}`,
  );
  const membersThat = (action: ClusterAction): string[] =>
    cluster?.steps.flatMap((step) => (step.action === action ? step.names : [])) ?? [];
  const byFlux = allFluxChanges(model.flux);
  const found = [
    lines("Blocked", model.problems.map(problemLine)),
    line("Data lost", lostVolumes(model), Number.POSITIVE_INFINITY),
    ...(model.claimLosses ?? []).map(
      (loss) =>
        `- **Data lost**: ${code(describePvcLoss(loss), MAX_OUTAGE_TEXT)}\n` +
        `  - ${code(keepDeletedPvcRemedy(loss.name), MAX_OUTAGE_TEXT)}`,
    ),
    fluxDataLossItems(model.flux),
    fact("A step of the cluster is blocked", blocked.join("; ")),
    fact("The cluster was not read", cluster?.unread ?? ""),
    fact("The cluster's API can be unavailable", cluster?.interruption ?? ""),
    ...serviceOutageLines(model.unreachableServices ?? []).map(
      (text) => `- **Services that can be unreachable**: ${code(text, MAX_OUTAGE_TEXT)}`,
    ),
    ...serviceOutageLines(model.stoppedApps ?? []).map(
      (text) => `- **Apps that stop**: ${code(text, MAX_OUTAGE_TEXT)}`,
    ),
    line("Apps that restart", model.flux?.restartedApps ?? []),
    line("Members that leave the cluster", membersThat("leave")),
    line("Dead members that are removed", membersThat("remove")),
    lines("Deleted", deletedResources(model).map(formatDeletion)),
    line(
      "Deleted by Flux",
      byFlux.filter(isFluxDeletion).map(({ object }) => object),
    ),
    lines(
      "Volumes",
      nonDeletedVolumes(model).map(({ volume, text }) => `${volume}: ${text}`),
    ),
    line("Hosts that reboot", names(machinesWithEffect(model, "reboot"))),
    line("VMs that restart", names(machinesWithEffect(model, "restart"))),
    line("Members on which k0s restarts", names(machinesWithEffect(model, "k0sRestart"))),
    line("VMs that stop", names(machinesWithEffect(model, "stop"))),
    ...unreadHosts(model),
    lines("Kept, but no longer managed", keptDeletions(model).map(formatDeletion)),
    line("New add-ons", names(model.newAddOns ?? []), Number.POSITIVE_INFINITY),
    line("Drift", driftedResources(model)),
  ].filter((text) => text !== "");
  const items = found.length === 0 ? "" : `\n${found.join("\n")}\n`;
  return `${formatResourceCounts(model)}\n${items}`;
}

/** The section below has all of it. */
function problemLine({ resource, text }: PlanProblem): string {
  const what = summarizeError(text);
  return resource === "" ? what : `${resource}: ${what}`;
}

export const deletedResources = ({ deletions, keptVolumes = [] }: PreviewModel): Deletion[] =>
  deletions.filter(({ resource }) => !keptVolumes.includes(resource));

/** The volumes that only leave the state. Pulumi calls these deletions too. */
export const keptDeletions = ({ deletions, keptVolumes = [] }: PreviewModel): Deletion[] =>
  deletions.filter(({ resource }) => keptVolumes.includes(resource));

export const formatDeletion = ({ resource, fate }: Deletion): string =>
  fate === "" ? resource : `${resource}: ${fate}`;

export function nonDeletedVolumes({ volumes }: PreviewModel): PreviewModel["volumes"] {
  return volumes.filter(({ isDeleted }) => !isDeleted);
}

const names = (all: readonly { name: string }[]): string[] => all.map(({ name }) => name);

/** `6 to update, 14 unchanged`. With the number of `components`, the sum is Pulumi's own. */
export function formatResourceCounts(
  {
    counts: { create, update, delete: removed, same, other },
    keptVolumes = [],
    isWhole,
    flux,
  }: PreviewModel,
  components = 0,
): string {
  const all: [number, string][] = [
    [create, "to create"],
    [update, "to update"],
    [removed - keptVolumes.length, "to delete"],
    [keptVolumes.length, "to keep unmanaged"],
    [other, "to import or replace"],
    [same, "unchanged"],
  ];
  const parts = all.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
  if (components > 0) parts.push(`plus ${plural(components, "component")}`);
  const end = isWhole ? "" : " (until the preview failed)";
  const ofFlux = formatFluxCounts(allFluxChanges(flux));
  const objects = ofFlux && `. Objects of Flux: ${ofFlux}`;
  return `Resources: ${parts.join(", ") || "none"}${end}${objects}`;
}

function line(what: string, items: readonly string[], most = MAX_NAMES): string {
  if (items.length === 0) return "";
  return `- **${what} (${items.length})**: ${shortened(items, most).join(", ")}`;
}

function fact(what: string, text: string): string {
  return text === "" ? "" : `- **${what}**: ${code(text)}`;
}

/** Sentences: each on a line of its own. */
function lines(what: string, items: readonly string[]): string {
  if (items.length < 2) return line(what, items);
  return [`- **${what} (${items.length})**:`, ...shortened(items)].join("\n  - ");
}

function shortened(items: readonly string[], most = MAX_NAMES): string[] {
  const all = items.map((item) => code(item, 160));
  return capList(most, all);
}

function unreadHosts({ unread, problems }: PreviewModel): string[] {
  return unread.map((one) => {
    const why = code(whyHostWasNotRead(one, problems));
    const name = `**Not read: ${code(one.host) || "a host"}**${why === "" ? "" : ` (${why})`}`;
    return `- ${name}, so the real state is unknown: ${shortened(one.resources).join(", ")}`;
  });
}

/** Why a host was not read. Empty if a problem says the same. */
export function whyHostWasNotRead({ text }: UnreadHost, problems: readonly PlanProblem[]): string {
  return problems.some((problem) => text.includes(problem.text)) ? "" : summarizeError(text);
}

export function driftedResources({ drift: all }: PreviewModel): string[] {
  return [...new Set(all.map(({ resource }) => resource))];
}
