/** What a destroy removes and what it keeps, from the state and the hosts. Pure. */
import { hostNameNow } from "../../base/configSchema";
import { isUserResourceUrn, parseUrn } from "../../base/urn";
import { tenancyRules } from "../../contract/lifetime";
import { HOST_STATE_DIRECTORY } from "../../contract/names";
import { isResource, selectResources } from "../pulumi/resources";
import type { ResourceView } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import type { HostData } from "../../provider/commands/erase";
import { findResourceHost } from "../stack/stack";
import type { StackResource } from "../stack/stack";
import type { StackState } from "../stack/state";
import type { Terminal } from "../terminal/terminal";

/** Lines for people. */
export interface DestroyPlan {
  removed: string[];
  /** Data that is lost. */
  erased: string[];
  kept: string[];
  /** Some of the kept data is in the trash, or moves there. */
  hasTrash: boolean;
}

/** A volume of the state whose image does not stay at its path. */
export interface LostVolume {
  resource: StackResource;
  vm: string;
  /** VM.VOLUME */
  key: string;
  image: string;
  onDelete: string;
}

/** Where volume.sh puts an image: into the trash, or beside its path. */
const isInTrash = (path: string): boolean =>
  path.startsWith(`${HOST_STATE_DIRECTORY}/trash/`) || /\.trash-\w+$/.test(path);

/** The volumes that a destroy deletes: all that are neither retained nor on a forgotten host. */
export function destroyedVolumes(state: StackState): LostVolume[] {
  const { config } = state;
  return selectResources(leavingResources(state), "Volume").flatMap(({ resource, inputs }) => {
    const { host = "", vm = "", name = "", image = "", onDelete = "" } = inputs;
    if (onDelete === "retain" || config.hosts[hostNameNow(config, host)]?.forget) return [];
    return [{ resource, vm, key: `${vm}.${name}`, image, onDelete }];
  });
}

/** The engine does not call the provider for the others. */
function leavingResources({ resources, declared = [] }: StackState): StackResource[] {
  const retained = declared.filter(({ retainOnDelete }) => retainOnDelete).map(({ urn }) => urn);
  return resources.filter(({ urn }) => !retained.includes(urn));
}

const hypervisorInputs = ({ resources }: StackState): StackResource["inputs"][] =>
  resources.filter((one) => isResource(one, "Hypervisor")).map(({ inputs }) => inputs);

/** Whether the state has `onDestroy: erase`. */
export const erasesOnDestroy = (state: StackState): boolean =>
  hypervisorInputs(state).some(({ erase }) => erase !== undefined);

/** Whether the end of the stack erases all its data, whatever its site says. */
export const isAlwaysErased = (state: StackState): boolean =>
  hypervisorInputs(state).some((inputs) => tenancyRules(inputs).isAlwaysErased);

/** Whether a destroy without `--erase` loses data that a site can protect. */
export function destroyLosesData(state: StackState): boolean {
  if (isAlwaysErased(state)) return false;
  return erasesOnDestroy(state) || destroyedVolumes(state).length > 0;
}

/** Sorts the resources and the data of a stack into removed, erased and kept. */
export function buildDestroyPlan(state: StackState, hosts: readonly HostData[]): DestroyPlan {
  const { config, declared = [] } = state;
  const leaving = leavingResources(state);
  const plan: DestroyPlan = { removed: [], erased: [], kept: [], hasTrash: false };
  for (const { inputs } of selectResources(leaving, "K0sCluster")) {
    plan.removed.push(`the cluster ${inputs.name ?? ""}, with all that runs in it`);
  }
  for (const data of hosts) {
    const there = leaving.filter((one) => findResourceHost(config, one) === data.host);
    const vms = selectResources(there, "MicroVm").map(({ inputs }) => `VM ${inputs.name ?? ""}`);
    if (vms.length > 0) plan.removed.push(`${data.host}: ${vms.sort().join(", ")}`);
    addData(plan, data, selectResources(there, "Volume"));
  }
  for (const entry of declared) {
    const isOfUser = isUserResourceUrn(entry.urn);
    const isShown = isOfUser || isResource(entry, "MicroVm", "Volume");
    if (isShown && entry.retainOnDelete) plan.kept.push(`${urnLabel(entry.urn)} (retainOnDelete)`);
    else if (isOfUser) plan.removed.push(urnLabel(entry.urn));
  }
  for (const [host, { forget }] of Object.entries(config.hosts)) {
    if (forget) plan.kept.push(`${host}: everything (forget: true)`);
  }
  return plan;
}

/** `onDelete` of a volume applies first, also for a VM that an erasure spares. */
function addData(
  plan: DestroyPlan,
  data: HostData,
  volumes: readonly ResourceView<"Volume">[],
): void {
  const { host, listing, erasedBy } = data;
  const imagesWith = (onDelete: string): string[] =>
    volumes
      .filter(({ inputs }) => inputs.onDelete === onDelete)
      .map(({ inputs }) => inputs.image ?? "");
  const deleted = imagesWith("delete");
  const trashed = imagesWith("trash");
  for (const image of deleted) plan.erased.push(`${host}: ${image} (onDelete: delete)`);
  for (const path of listing.data.filter((one) => !deleted.includes(one))) {
    if (erasedBy !== "nobody") plan.erased.push(`${host}: ${path}`);
    else if (!trashed.includes(path)) plan.kept.push(`${host}: ${path}`);
  }
  // The listing lacks the images of a VM that an erasure spares.
  const toTrash = trashed.filter((path) => erasedBy === "nobody" || !listing.data.includes(path));
  for (const image of toTrash) plan.kept.push(`${host}: ${image} (moves to the trash)`);
  plan.hasTrash ||= toTrash.length > 0 || listing.data.some(isInTrash);
  for (const kept of listing.kept) plan.kept.push(`${host}: the data of ${kept}`);
}

export function formatDestroyPlan(prefix: string, plan: DestroyPlan, terminal: Terminal): string {
  const { project, stack } = parseUrn(prefix);
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    `Stack: ${project}/${stack}`,
    ...section(terminal.paint("yellow", "To remove:"), plan.removed),
    ...section(terminal.paint("red", "Data to erase for good:"), plan.erased),
    ...section(terminal.paint("green", "To keep:"), plan.kept),
  ].join("\n");
}
