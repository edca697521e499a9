/** The steps of a run in the user's nouns. Pure. */
import { parseUrn } from "../../../base/urn";
import { isComponentUrn, isOwnUrn, urnLabel } from "../../pulumi/urn";

/** By the last part of the type. `#` stands for the name of the resource. */
const SUBJECTS: Readonly<Record<string, string>> = {
  Hypervisor: "host #",
  NixosSystem: "system of #",
  HypervisorReboot: "reboot of #",
  NixClosure: "system of #",
  Volume: "volume #",
  MicroVm: "VM #",
  K0sCluster: "cluster",
  K0sNode: "member #",
  Seed: "add-on #",
  GitSeed: "Git repository",
  FluxControllers: "Flux's controllers",
  FluxHandOver: "Flux",
};

const DOING: Readonly<Record<string, string>> = {
  create: "creating",
  update: "updating",
  delete: "removing",
  import: "importing",
  refresh: "reading",
};

const DONE: Readonly<Record<string, string>> = {
  create: "created",
  update: "updated",
  delete: "removed",
  import: "imported",
};

const kindOf = (urn: string): string => (isOwnUrn(urn) ? (urnLabel(urn).split(" ")[0] ?? "") : "");

export const isStackUrn = (urn: string): boolean => parseUrn(urn).type === "pulumi:pulumi:Stack";

/** Whether a change of the resource is work. Groups and providers are only entries of the state. */
export const countsAsProgressStep = (urn: string): boolean =>
  !isComponentUrn(urn) && !parseUrn(urn).type.startsWith("pulumi:");

/** `VM kw1`, `system of kw1`, `Secret gitea-admin`. */
export function stepLabel(urn: string): string {
  const { type, name } = parseUrn(urn);
  if (type.startsWith("kubernetes:")) return `${type.slice(type.lastIndexOf(":") + 1)} ${name}`;
  // The name of a seed is that of its key in the site, and then that of its Helm release.
  const shown = kindOf(urn) === "Seed" ? name.slice(name.indexOf("-") + 1) : name;
  return SUBJECTS[kindOf(urn)]?.replace("#", () => shown) ?? urnLabel(urn);
}

/** What an operation does, and what it has done. A host is neither created nor removed. */
export function progressStepVerbs(urn: string, op: string): { doing: string; done: string } {
  if (kindOf(urn) !== "Hypervisor") return { doing: DOING[op] ?? op, done: DONE[op] ?? "done" };
  return op === "delete"
    ? { doing: "releasing", done: "released" }
    : { doing: "checking", done: "checked" };
}
