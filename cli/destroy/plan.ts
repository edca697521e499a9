/** What a destroy removes and what it keeps, from the state and the hosts. Pure. */
import { nameOf } from "../../base/configSchema";
import { parseUrn } from "../../base/urn";
import type { HostData, StateResource } from "../../provider/operations";
import { isTheUsers } from "../copy/erase";
import { MICRO_VM, VOLUME } from "../preview/plan";
import { shortName } from "../preview/urn";
import { CLUSTER } from "../state/cluster";
import type { StackState } from "../state/state";
import type { Terminal } from "../terminal";

/** Lines for people. */
export interface DestroyPlan {
  removed: string[];
  /** Data that is lost. */
  erased: string[];
  kept: string[];
}

const text = (value: unknown): string => (typeof value === "string" ? value : "");

export function destroyPlan(state: StackState, hosts: readonly HostData[]): DestroyPlan {
  const { config, resources, declared = [] } = state;
  const retained = declared.filter(({ retainOnDelete }) => retainOnDelete).map(({ urn }) => urn);
  const leaving = resources.filter(({ urn }) => !retained.includes(urn));
  const on = (host: string, type: string): StateResource[] =>
    leaving.filter((one) => one.type === type && nameOf(config, text(one.inputs["host"])) === host);

  const plan: DestroyPlan = { removed: [], erased: [], kept: [] };
  for (const { inputs } of leaving.filter(({ type }) => type === CLUSTER)) {
    plan.removed.push(`the cluster ${text(inputs["name"])}, with all that runs in it`);
  }
  for (const data of hosts) {
    const vms = on(data.host, MICRO_VM).map(({ inputs }) => `VM ${text(inputs["name"])}`);
    if (vms.length > 0) plan.removed.push(`${data.host}: ${vms.sort().join(", ")}`);
    addData(plan, data, on(data.host, VOLUME));
  }
  for (const entry of declared) {
    const isShown = isTheUsers(entry) || [MICRO_VM, VOLUME].includes(entry.type);
    if (isShown && entry.retainOnDelete) plan.kept.push(`${shortName(entry.urn)} (retainOnDelete)`);
    else if (isTheUsers(entry)) plan.removed.push(shortName(entry.urn));
  }
  for (const [host, { forget }] of Object.entries(config.hosts)) {
    if (forget) plan.kept.push(`${host}: everything (forget: true)`);
  }
  return plan;
}

/** `onDelete` of a volume applies first, also for a VM that an erasure spares. */
function addData(plan: DestroyPlan, data: HostData, volumes: readonly StateResource[]): void {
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
    else plan.kept.push(`${host}: ${path}${trashed.includes(path) ? " (moves to the trash)" : ""}`);
  }
  for (const kept of listing.kept) plan.kept.push(`${host}: the data of ${kept}`);
}

export function destroyText(prefix: string, plan: DestroyPlan, terminal: Terminal): string {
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
