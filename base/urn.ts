/** Pulumi's URNs: `urn:pulumi:STACK::PROJECT::PARENT_TYPE$TYPE::NAME`. Pure. */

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
