/** Pulumi's URNs: `urn:pulumi:STACK::PROJECT::PARENT_TYPE$TYPE::NAME`. Pure. */
import { API_PROBE_NAME, COMPONENT_PREFIX } from "../contract/components";

export interface StackName {
  stack: string;
  project: string;
}

export interface ParsedUrn extends StackName {
  /** Without the types of its parents. */
  type: string;
  name: string;
}

/** Splits a URN into its parts. A missing part is empty. Only the name can contain `::`. */
export function parseUrn(urn: string): ParsedUrn {
  const [stack = "", project = "", types = "", ...name] = urn
    .replace(/^urn:pulumi:/, "")
    .split("::");
  return { stack, project, type: types.split("$").pop() ?? "", name: name.join("::") };
}

export const urnPrefixForStack = ({ stack, project }: StackName): string =>
  `urn:pulumi:${stack}::${project}::`;

/** The start of a URN that names its stack. Other text, as in an edited record, is unchanged. */
export function urnStackPrefix(urn: string): string {
  const prefix = urnPrefixForStack(parseUrn(urn));
  return urn.startsWith(prefix) ? prefix : urn;
}

/** The URN without the types of the parents: `aliases` can change the parent of a resource. */
export function urnWithoutParents(urn: string): string {
  const { type, name } = parseUrn(urn);
  return name === "" ? urn : `${urnStackPrefix(urn)}${type}::${name}`;
}

/** The URN of the same resource under another name. */
export const renameUrn = (urn: string, name: string): string =>
  `${urn.slice(0, urn.length - parseUrn(urn).name.length)}${name}`;

/**
 * Whether the user's own program has added the resource, also with a Site or a VM as its parent.
 * Providers do not count. Our own objects of Kubernetes are below the component GitOps, apart from
 * the probe of the API.
 */
export function isUserResourceUrn(urn: string): boolean {
  const { type, name } = parseUrn(urn);
  if (type.startsWith("kubernetes:")) {
    return !urn.includes(`${COMPONENT_PREFIX}GitOps$`) && name !== API_PROBE_NAME;
  }
  return !["pulumi:", "microvm:", COMPONENT_PREFIX].some((ours) => type.startsWith(ours));
}

/** The stack of a URN, for messages. */
export function describeStack(urn: string): string {
  const { stack, project } = parseUrn(urn);
  return project === "" ? urn : `stack ${stack} of project ${project}`;
}
