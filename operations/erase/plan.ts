/** What a destroy removes and what it keeps, from the state and the hosts. Pure. */
import { hostNameNow } from "../../base/configSchema";
import { isUserResourceUrn, parseUrn } from "../../base/urn";
import { HOST_STATE_DIRECTORY } from "../../contract/names";
import { MICRO_VM_TYPE, VOLUME_TYPE } from "../plan/plan";
import { urnLabel } from "../pulumi/urn";
import { K0S_CLUSTER_TYPE } from "../stack/cluster";
import type { HostData } from "../stack/erasure";
import type { StackResource } from "../stack/orphans";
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

const HYPERVISOR = "microvm:index:Hypervisor";

const text = (value: unknown): string => (typeof value === "string" ? value : "");

/** Where volume.sh puts an image: into the trash, or beside its path. */
const isInTrash = (path: string): boolean =>
  path.startsWith(`${HOST_STATE_DIRECTORY}/trash/`) || /\.trash-\w+$/.test(path);

/** The volumes that a destroy deletes: all that are neither retained nor on a forgotten host. */
export function destroyedVolumes({ config, resources, declared = [] }: StackState): LostVolume[] {
  const retained = declared.filter(({ retainOnDelete }) => retainOnDelete).map(({ urn }) => urn);
  return resources.flatMap((resource) => {
    const { type, urn, inputs } = resource;
    const onDelete = text(inputs["onDelete"]);
    const isForgotten = config.hosts[hostNameNow(config, text(inputs["host"]))]?.forget === true;
    if (type !== VOLUME_TYPE || onDelete === "retain" || isForgotten || retained.includes(urn))
      return [];
    const vm = text(inputs["vm"]);
    const key = `${vm}.${text(inputs["name"])}`;
    return [{ resource, vm, key, image: text(inputs["image"]), onDelete }];
  });
}

export const hasHypervisorInput = ({ resources }: StackState, input: string): boolean =>
  resources.some(({ type, inputs }) => type === HYPERVISOR && inputs[input] !== undefined);

/** Whether a destroy without `--erase` loses data that a site can protect. A copy has none. */
export function destroyLosesData(state: StackState): boolean {
  if (hasHypervisorInput(state, "copyOf")) return false;
  return hasHypervisorInput(state, "erase") || destroyedVolumes(state).length > 0;
}

/** Sorts the resources and the data of a stack into removed, erased and kept. */
export function buildDestroyPlan(state: StackState, hosts: readonly HostData[]): DestroyPlan {
  const { config, resources, declared = [] } = state;
  const retained = declared.filter(({ retainOnDelete }) => retainOnDelete).map(({ urn }) => urn);
  const leaving = resources.filter(({ urn }) => !retained.includes(urn));
  const on = (host: string, type: string): StackResource[] =>
    leaving.filter(
      (one) => one.type === type && hostNameNow(config, text(one.inputs["host"])) === host,
    );

  const plan: DestroyPlan = { removed: [], erased: [], kept: [], hasTrash: false };
  for (const { inputs } of leaving.filter(({ type }) => type === K0S_CLUSTER_TYPE)) {
    plan.removed.push(`the cluster ${text(inputs["name"])}, with all that runs in it`);
  }
  for (const data of hosts) {
    const vms = on(data.host, MICRO_VM_TYPE).map(({ inputs }) => `VM ${text(inputs["name"])}`);
    if (vms.length > 0) plan.removed.push(`${data.host}: ${vms.sort().join(", ")}`);
    addData(plan, data, on(data.host, VOLUME_TYPE));
  }
  for (const entry of declared) {
    const isOfUser = isUserResourceUrn(entry.urn);
    const isShown = isOfUser || [MICRO_VM_TYPE, VOLUME_TYPE].includes(entry.type);
    if (isShown && entry.retainOnDelete) plan.kept.push(`${urnLabel(entry.urn)} (retainOnDelete)`);
    else if (isOfUser) plan.removed.push(urnLabel(entry.urn));
  }
  for (const [host, { forget }] of Object.entries(config.hosts)) {
    if (forget) plan.kept.push(`${host}: everything (forget: true)`);
  }
  return plan;
}

/** `onDelete` of a volume applies first, also for a VM that an erasure spares. */
function addData(plan: DestroyPlan, data: HostData, volumes: readonly StackResource[]): void {
  const { host, listing, erasedBy } = data;
  const imagesWith = (onDelete: string): string[] =>
    volumes
      .filter(({ inputs }) => inputs["onDelete"] === onDelete)
      .map(({ inputs }) => text(inputs["image"]));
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
