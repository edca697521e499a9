/** Says why a release cannot be seeded, and where: FILE:LINE. */
import { tryReadFile } from "../../base/files";
import type { FaultAndRemedy } from "../../contract/faults";
import type { TreeObject } from "../tree/objects";
import { objectLabel } from "../tree/objects";
import { join } from "node:path";
import { LineCounter, isMap, isScalar, isSeq, parseAllDocuments } from "yaml";
import { locateSiteIssues } from "../../site/load";
import { formatSiteIssue } from "../../site/parse/issues";
import type { Issue, Path } from "../../site/parse/issues";
import { shownPath } from "../../base/project";

/** The end of a fault that a part of the tree may explain, if it was not read. */
export const NOT_IN_TREE_TEXT = "is not in the tree";

export interface TreeFault extends FaultAndRemedy {
  object: TreeObject;
  /** The path of the faulty key in the object. */
  path: string[];
}

export interface ValueFault extends FaultAndRemedy {
  /** The path of the value, in the values of the chart. */
  path: string[];
  /** For a value from a secret, if `what` quotes it. */
  unquoted?: string;
}

export type ValueIssue = Omit<ValueFault, "path">;

/** A value that does not fit the VMs of the site. */
export interface Misfit extends ValueFault {
  /** A new installation certainly cannot work. */
  isFatal: boolean;
}

/** Writes a fault as `gitops/apps/x.yaml:12 HelmRelease a/b: what; remedy`. */
export function formatFault(locate: Locate, { object, path, what, remedy }: TreeFault): string {
  return `${locate(object, ...path)} ${objectLabel(object)}: ${what}; ${remedy}`;
}

export type FaultFormatter = (fault: ValueFault) => string;

/** Returns a function that formats a fault of the values that the site states at `place`. */
export const siteFormatter =
  (file: string | undefined, place: Path): FaultFormatter =>
  ({ path, what, remedy }) => {
    const keys = path.map((key) => (/^\d+$/.test(key) ? Number(key) : key));
    const issue: Issue = { path: [...place, ...keys], code: "inconsistent", what, remedy };
    const [located] = file === undefined ? [] : locateSiteIssues(file, [issue]);
    return formatSiteIssue(located ?? { ...issue, file: "site" });
  };

/** Returns a function that finds FILE:LINE of a variable of `gitops.settings`. */
export const settingLocator =
  (file: string | undefined) =>
  (name: string): string => {
    const path = ["gitops", "settings", name];
    const issue: Issue = { path, code: "inconsistent", what: "", remedy: "" };
    const [found] = file === undefined ? [] : locateSiteIssues(file, [issue]);
    return found?.position === undefined ? path.join(".") : `${found.file}:${found.position.line}`;
  };

/** Finds FILE:LINE of a path in an object. */
export type Locate = (object: TreeObject, ...path: string[]) => string;

/** Returns a `Locate` that reads only the object's own file. `root`: that of the repository. */
export function manifestLocator(root: string): Locate {
  return (object, ...path) => {
    const { file, kustomization } = object.origin;
    if (file === "") return `Kustomization ${kustomization}`;
    const absolute = join(root, file);
    // A base may be outside of the repository.
    const line = lineOf(tryReadFile(absolute) ?? "", object, path);
    return `${shownPath(absolute)}:${line}`;
  };
}

/**
 * The line of the key at the path, or of the deepest existing key above it. A value from a patch is
 * not in the object's file. In that case, this returns the line of the object. Pure.
 */
function lineOf(
  text: string,
  { kind, name }: Pick<TreeObject, "kind" | "name">,
  path: readonly string[],
): number {
  const lines = new LineCounter();
  const documents = parseAllDocuments(text, { lineCounter: lines, logLevel: "silent" });
  const all = (Array.isArray(documents) ? documents : []).filter(
    (document) => isMap(document.contents) && document.get("kind") === kind,
  );
  const ownName = (document: (typeof all)[number]): string =>
    String(document.getIn(["metadata", "name"]));
  const document =
    all.find((one) => ownName(one) === name) ??
    // The name may have a namePrefix or nameSuffix of kustomize.
    all.find((one) => name.includes(ownName(one))) ??
    all[0];
  let node: unknown = document?.contents;
  let offset = document?.contents?.range[0] ?? 0;
  for (const part of path) {
    if (isSeq(node)) {
      node = node.items[Number(part)];
      offset = startOf(node) ?? offset;
      continue;
    }
    if (!isMap(node)) break;
    const pair = node.items.find(({ key }) => isScalar(key) && String(key.value) === part);
    if (pair === undefined) break;
    offset = startOf(pair.key) ?? offset;
    node = pair.value;
  }
  return Math.max(1, lines.linePos(offset).line);
}

function startOf(node: unknown): number | undefined {
  const range: unknown = isScalar(node) || isMap(node) || isSeq(node) ? node.range : undefined;
  return Array.isArray(range) && typeof range[0] === "number" ? range[0] : undefined;
}
