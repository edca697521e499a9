/** Finds lists, maps and texts that are too large, before any rule spends time on them. Pure. */
import type { Issue, Path } from "./issues";
import { LIMITS, formatLimit } from "./limits";
import { isUnderExtensionKey } from "./tree";
import type { YamlTree } from "./tree";

/** The issues of all values at or below `path` that are beyond a limit. */
export function findOversizedValues(tree: YamlTree, path: Path = []): Issue[] {
  if (isPassedOn(path)) return [];
  if (tree.kind === "scalar") return textIssues(tree.source, path, "is too long");
  const count = tree.kind === "list" ? tree.items.length : tree.entries.size;
  if (count > LIMITS.items) {
    const unit = tree.kind === "list" ? "items" : "keys";
    const what = `has ${formatLimit(count)} ${unit}: the limit is ${formatLimit(LIMITS.items)}`;
    return [{ path, code: "limit", what, remedy: "write fewer, or split the site" }];
  }
  if (tree.kind === "list") {
    return tree.items.flatMap((item, index) => findOversizedValues(item, [...path, index]));
  }
  return [...tree.entries].flatMap(([name, { value }]) =>
    name.length > LIMITS.characters
      ? textIssues(name, path, "has a key that is too long")
      : findOversizedValues(value, [...path, name]),
  );
}

function textIssues(text: string, path: Path, fault: string): Issue[] {
  if (text.length <= LIMITS.characters) return [];
  const what = `${fault}: the limit is ${formatLimit(LIMITS.characters)} characters`;
  return [{ path, code: "limit", what, remedy: "shorten it, or close its quote" }];
}

/** Whether no rule reads the value: an anchor, the values of a chart, or a setting for Flux. */
function isPassedOn(path: Path): boolean {
  const [top, section] = path;
  if (top !== "gitops") return isUnderExtensionKey(path);
  if (section === "settings") return path.length > 2;
  return section === "seeds" && (path.includes("values") || path.includes("firstValues"));
}
