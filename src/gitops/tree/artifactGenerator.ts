/**
 * The ExternalArtifacts of an ArtifactGenerator: fluxcd/source-watcher, internal/builder and
 * artifactgenerator_pathpattern.go. Pure.
 */
import { basename, join, relative } from "node:path";
import { SourceFiles, clampPath } from "./artifact";
import type { ArtifactFile } from "./artifact";
import { CommandError } from "./commands";
import { globMatcher } from "./glob";
import { printGoYaml } from "./goYaml";
import { ignoreMatcher } from "./ignore";
import { readYamlDocuments } from "./inputs";
import { listAt, mapAt, helmMerge, textAt, textsAt } from "./json";
import type { Json, JsonMap } from "./json";
import { enforceTreeLimit } from "./limits";

interface CopyOperation {
  alias: string;
  from: string;
  to: string;
  exclude: string[];
  strategy: string;
}

const CAPTURE = /\{(\w+)\}/g;
const isGlob = (path: string): boolean => /[*?[\]]/.test(path);

export function splitSourceAlias(text: string): { alias: string; path: string } {
  const [, alias = "", path = ""] = /^@([^/]*)\/(.*)$/s.exec(text) ?? [];
  return { alias, path };
}

/**
 * The copies of the artifact with this name. Undefined if the generator makes none. `patterned`:
 * the source of its pathPattern, if it has one.
 */
export function artifactCopyOperations(
  spec: JsonMap,
  name: string,
  patterned?: SourceFiles,
): CopyOperation[] | undefined {
  const { path } = splitSourceAlias(textAt(spec, "pathPattern"));
  for (const captures of patterned === undefined ? [{}] : capturesOf(patterned, path)) {
    const filled = (text: string, change = (value: string) => value): string =>
      text.replace(CAPTURE, (all, key: string) => change(textAt(captures, key)) || all);
    const found = listAt(spec, "artifacts").find(
      (one) => filled(textAt(one, "name"), (value) => value.toLowerCase()) === name,
    );
    if (found === undefined) continue;
    return listAt(found, "copy").map((copy: Json) => {
      const { alias, path: from } = splitSourceAlias(filled(textAt(copy, "from")));
      const to = filled(textAt(copy, "to")).replace(/^@artifact/, ".");
      const exclude = textsAt(copy, "exclude").map((one) => filled(one));
      return { alias, from, to, exclude, strategy: textAt(copy, "strategy") };
    });
  }
  return undefined;
}

/** For each directory that matches `apps/{app}`, the values of the names in braces. */
function capturesOf(source: SourceFiles, pattern: string): JsonMap[] {
  const names = Array.from(pattern.matchAll(CAPTURE), ([, name = ""]) => name);
  const quoted = pattern.replace(CAPTURE, "\0").replace(/[^\w\0]/g, "\\$&");
  const expression = new RegExp(`^${quoted.replaceAll("\0", "([^/]+)")}$`);
  const directories = globbed(source, pattern.replace(CAPTURE, "*"));
  return directories.flatMap((path) => {
    const found = source.isDirectory(path) ? expression.exec(path) : null;
    if (found === null) return [];
    return [Object.fromEntries(names.map((name, index) => [name, found[index + 1] ?? ""]))];
  });
}

/** Makes an artifact of the generator `title`. Throws a CommandError where source-watcher fails. */
export function generateArtifact(
  title: string,
  copies: readonly (CopyOperation & { source: SourceFiles })[],
): SourceFiles {
  const files = new Map<string, ArtifactFile>();
  const isDirectory = (path: string): boolean =>
    [...files.keys()].some((one) => one.startsWith(`${path}/`));
  for (const copy of copies) {
    const { source, from, to, strategy } = copy;
    const fail = (why: string) => new CommandError(`${title} copies ${from}, which ${why}`);
    const base = clampPath(from.replace(/[^/]*[*?[\]].*/s, ""));
    const isKept = (path: string, root = base): boolean => !isExcluded(path, root, copy.exclude);
    const selected = isGlob(from) ? globbed(source, from).filter((one) => isKept(one)) : [base];
    if (!source.has(base)) throw fail(source.whyAbsent(base));
    if (selected.length === 0) throw fail("matches no file; correct the pattern");
    for (const path of selected) {
      const file = source.files.get(path);
      const isNamed = !isGlob(from) && file !== undefined && !to.endsWith("/");
      const target = clampPath(
        isNamed && !isDirectory(clampPath(to)) ? to : join(to, nameOf(from, path)),
      );
      if (file === undefined) {
        for (const [below, one] of source.below(path)) {
          const parents = below.split("/").map((_, end, all) => join(...all.slice(0, end + 1)));
          if (parents.every((part) => isKept(join(path, part))))
            files.set(join(target, below), one);
        }
      } else if (isGlob(from) || isKept(path, ".")) {
        const before = strategy === "Merge" ? files.get(target) : undefined;
        files.set(target, before === undefined ? file : mergedFile(before, file));
      }
      enforceTreeLimit("files", files.size, title);
    }
  }
  const excluding = ignoreMatcher([]);
  const whyAbsent = (): string => `is not among the files that ${title} copies; add a copy of it`;
  return new SourceFiles(new Map([...files].filter(([path]) => !excluding(path))), whyAbsent);
}

/** Where a match goes, below `to`. Only `directory/**` drops the directory. */
function nameOf(from: string, match: string): string {
  if (!isGlob(from)) return basename(match);
  const directory = from.endsWith("/**") ? from.slice(0, -"**".length) : "";
  return match.startsWith(directory) ? match.slice(directory.length) : match;
}

/** Go's fs.Glob, in which `**` is the same as `*`. */
function globbed(source: SourceFiles, pattern: string): string[] {
  return pattern.split("/").reduce(
    (parents, part) =>
      parents.flatMap((parent) => {
        const names = source.list(parent).map(({ name }) => name);
        const found = names.filter(globMatcher(part)).sort();
        return found.map((name) => join(parent, name));
      }),
    ["."],
  );
}

/** shouldExcludePath: by the path in the source, the path below `base`, or the name. */
function isExcluded(path: string, base: string, patterns: readonly string[]): boolean {
  return patterns.flatMap(alternativesOf).some((pattern) => {
    const paths = [path, relative(base, path), ...(pattern.includes("/") ? [] : [basename(path)])];
    return paths.some((one) => one !== "" && matchesNames(pattern.split("/"), one.split("/")));
  });
}

const MAX_ALTERNATIVES = 1_000;

/** `*.{md,txt}` */
function alternativesOf(pattern: string): string[] {
  const done: string[] = [];
  const open: string[] = [pattern];
  while (open.length > 0 && done.length < MAX_ALTERNATIVES) {
    const one = open.pop() ?? "";
    const [braces, inner] = /\{([^{}]*)\}/.exec(one) ?? [];
    if (braces === undefined || inner === undefined) done.push(one);
    else open.push(...inner.split(",").map((choice) => one.replace(braces, () => choice)));
  }
  return done;
}

/** The package doublestar, in which `**` stands for any number of names. */
function matchesNames(parts: readonly string[], names: readonly string[]): boolean {
  // How many names the parts so far can have matched.
  let counts = [0];
  for (const part of parts) {
    const [least = Infinity] = counts;
    counts =
      part === "**"
        ? Array.from({ length: names.length + 1 }, (_, count) => count).slice(least)
        : counts
            .filter((count) => count < names.length)
            .filter((count) => globMatcher(part.replaceAll("[!", "[^"))(names[count] ?? ""))
            .map((count) => count + 1);
  }
  return counts.includes(names.length);
}

/** The strategy Merge merges like the values of Helm. */
function mergedFile(before: ArtifactFile, after: ArtifactFile): ArtifactFile {
  const valuesOf = (file: ArtifactFile): JsonMap => mapAt(readYamlDocuments(file)[0]);
  const content = Buffer.from(printGoYaml(helmMerge(valuesOf(before), valuesOf(after))));
  return { origin: after.origin, shown: after.shown, read: () => content };
}
