/**
 * The first line of a plan: what the user gets and loses, VMs first, and a noun for each number.
 * For example `1 new VM, 2 VMs restart, Flux changes 1 object`. Pure.
 */
import { parseUrn } from "../../../base/urn";
import { isFluxDeletion } from "../../../contract/fluxPlanText";
import { list, plural } from "../../../contract/plural";
import type { ResourceType } from "../../../contract/resources";
import { isResource } from "../../pulumi/resources";
import { isComponentUrn } from "../../pulumi/urn";
import type { ResourceChange, PlannedMachine, MachineEffect, PreviewModel } from "../model";
import { isCreateStep, isDeletion } from "../plan";
import { clusterHeadlineParts } from "./cluster";
import { allFluxChanges } from "./flux";
import {
  driftedResources,
  keptDeletions,
  lostData,
  machinesWithEffect,
  urgentWarnings,
} from "./overview";
import { groupWarningsByText } from "./sections";

export function planHeadline(model: PreviewModel): string {
  if (!model.isWhole && model.problems.length === 0) return "the preview did not end";
  const effects = [
    ...phrase(model.problems, "blocked by # problem", "blocked by # problems"),
    ...vmPhrases(model),
    ...volumePhrases(model),
    ...hostPhrases(model),
    ...clusterPhrases(model),
    ...addOnPhrases(model),
    ...otherDeletions(model),
    ...unknownPhrases(model),
  ];
  const warnings = [...groupWarningsByText(urgentWarnings(model))];
  const all = [
    ...(effects.length > 0 ? effects : harmlessChanges(model)),
    ...fluxPhrases(model),
    ...phrase(driftedResources(model), "drift of # resource", "drift of # resources"),
    ...phrase(warnings, "needs attention (# warning)", "needs attention (# warnings)"),
  ];
  return all.join(", ") || "no changes";
}

/** The text for one or for several items, with their number in place of `#`. Empty for none. */
function phrase({ length }: { length: number }, one: string, several: string): string[] {
  return length === 0 ? [] : [(length === 1 ? one : several).replace("#", String(length))];
}

/** What is lost comes first, then what is new, and then what changes. */
const VM_PHRASES: readonly [MachineEffect, string, string][] = [
  ["remove", "# VM is removed", "# VMs are removed"],
  ["create", "# new VM", "# new VMs"],
  ["import", "# VM is taken over", "# VMs are taken over"],
  ["restart", "# VM restarts", "# VMs restart"],
  ["k0sRestart", "k0s restarts on # VM", "k0s restarts on # VMs"],
  ["stop", "# VM stops", "# VMs stop"],
  ["start", "# VM starts", "# VMs start"],
  ["live", "# VM changes without a restart", "# VMs change without a restart"],
  ["nextStart", "# VM changes at its next start", "# VMs change at their next start"],
];

const vmsWith = (model: PreviewModel, ...effects: MachineEffect[]): PlannedMachine[] =>
  machinesWithEffect(model, ...effects).filter(({ kind }) => kind === "VM");

const hostsWith = (model: PreviewModel, ...effects: MachineEffect[]): PlannedMachine[] =>
  machinesWithEffect(model, ...effects).filter(({ kind }) => kind === "hypervisor");

const vmPhrases = (model: PreviewModel): string[] =>
  VM_PHRASES.flatMap(([effect, one, several]) => phrase(vmsWith(model, effect), one, several));

const changesTo = ({ changes }: PreviewModel, type: ResourceType): ResourceChange[] =>
  changes.filter((change) => isResource(change, type));

/** The volumes of a new VM are part of that VM. */
function volumePhrases(model: PreviewModel): string[] {
  const newVms = vmsWith(model, "create", "import");
  const harmless = model.volumes.filter(({ losesData }) => !losesData);
  const staying = harmless.filter(
    ({ volume, isDeleted }) =>
      !isDeleted && !newVms.some(({ name }) => volume.startsWith(`${name}.`)),
  );
  const added = staying.filter(({ isNew }) => isNew);
  const changed = staying.filter(({ isNew }) => !isNew);
  const trashed = harmless.filter(({ isDeleted }) => isDeleted).slice(keptDeletions(model).length);
  return [
    ...lostData(model).map((what) => `data lost in ${what}`),
    ...phrase(trashed, "# volume goes to the trash", "# volumes go to the trash"),
    ...phrase(keptDeletions(model), "# volume is kept", "# volumes are kept"),
    ...phrase(added, "# new volume", "# new volumes"),
    ...phrase(changed, "# volume changes", "# volumes change"),
  ];
}

/** A new host without a managed system is only checked, so it is no effect. */
function hostPhrases(model: PreviewModel): string[] {
  const systems = changesTo(model, "NixosSystem").map(({ urn }) => parseUrn(urn).name);
  const switched = hostsWith(model, "create", "live").filter(({ name }) => systems.includes(name));
  return [
    ...phrase(hostsWith(model, "remove"), "# host is released", "# hosts are released"),
    ...phrase(hostsWith(model, "reboot"), "# host reboots", "# hosts reboot"),
    ...phrase(switched, "# host gets a new system", "# hosts get a new system"),
  ];
}

function clusterPhrases(model: PreviewModel): string[] {
  const { cluster, unreachableServices = [], stoppedApps = [] } = model;
  const steps = cluster?.steps ?? [];
  const isFounded = steps.some(({ action }) => action === "found");
  const ends = changesTo(model, "K0sCluster").some(isDeletion);
  // A VM that comes or goes is named already.
  const named = vmsWith(model, "create", "remove").map(({ name }) => name);
  const membersThat = (...actions: string[]): string[] =>
    steps
      .flatMap(({ action, names }) => (actions.includes(action) ? names : []))
      .filter((name) => !isFounded && !ends && !named.includes(name));
  return [
    ...(isFounded ? ["a new cluster"] : []),
    ...(ends ? ["the cluster ends"] : []),
    ...phrase(membersThat("leave", "remove"), "# VM leaves the cluster", "# VMs leave the cluster"),
    ...phrase(membersThat("join"), "# VM joins the cluster", "# VMs join the cluster"),
    ...clusterHeadlineParts(cluster),
    ...phrase(unreachableServices, "an outage of # Service", "an outage of # Services"),
    ...phrase(stoppedApps, "# app stops", "# apps stop"),
  ];
}

function addOnPhrases(model: PreviewModel): string[] {
  if (changesTo(model, "K0sCluster").some(isDeletion)) return [];
  const seeds = changesTo(model, "Seed");
  const changed = seeds.filter(({ paths }) => paths.some(({ isIntended }) => isIntended));
  return [
    ...phrase(seeds.filter(isDeletion), "# add-on leaves the site", "# add-ons leave the site"),
    ...phrase(model.newAddOns ?? [], "# new add-on", "# new add-ons"),
    ...phrase(changed, "# add-on changes", "# add-ons change"),
  ];
}

/** Another phrase stands for the deletion of these, or for what they belong to. */
const NAMED_TYPES: readonly ResourceType[] = [
  "MicroVm",
  "Volume",
  "NixClosure",
  "Hypervisor",
  "NixosSystem",
  "HypervisorReboot",
  "K0sCluster",
  "K0sNode",
  "Seed",
];

function otherDeletions({ changes }: PreviewModel): string[] {
  const others = changes
    .filter((change) => isDeletion(change) && !isComponentUrn(change.urn))
    .filter((change) => !isResource(change, ...NAMED_TYPES));
  return phrase(others, "# resource is deleted", "# resources are deleted");
}

function unknownPhrases(model: PreviewModel): string[] {
  if (!model.isWhole) return [];
  const unread = model.unread.flatMap(({ resources }) => resources);
  const unknown = unread.length === 0 ? machinesWithEffect(model, "unknown") : [];
  return [
    ...phrase(unknown, "an unknown effect on # machine", "an unknown effect on # machines"),
    ...phrase(unread, "# resource not read", "# resources not read"),
  ];
}

/** For a plan that has none of the effects above. */
function harmlessChanges(model: PreviewModel): string[] {
  const { create, update, other, delete: deleted } = model.counts;
  const length = create + update + other + deleted;
  if (length === 0) return [];
  // The resources then only carry the commit to Flux, which may restart pods.
  if (model.flux !== undefined) return ["no VM changes"];
  const hosts = changesTo(model, "Hypervisor").filter(isCreateStep);
  const changes =
    hosts.length > 0
      ? phrase(hosts, "# new host", "# new hosts")
      : phrase({ length }, "# resource changes", "# resources change");
  return [...changes, "nothing restarts"];
}

function fluxPhrases({ flux }: PreviewModel): string[] {
  const all = allFluxChanges(flux);
  const deleted = all.filter(isFluxDeletion).length;
  const created = all.filter(({ action }) => action === "create").length;
  const counts = { deletes: deleted, creates: created, changes: all.length - deleted - created };
  const actions = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([verb, count]) => `${verb} ${plural(count, "object")}`);
  const isPartial = (flux?.unread.length ?? 0) > 0;
  if (isPartial) actions.push(actions.length === 0 ? "may change objects" : "may change more");
  return [
    ...phrase(flux?.restartedApps ?? [], "# app restarts", "# apps restart"),
    ...phrase(flux?.released ?? [], "# volume is released", "# volumes are released"),
    ...(actions.length === 0 ? [] : [`Flux ${list(actions)}`]),
  ];
}
