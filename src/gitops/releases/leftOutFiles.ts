/**
 * Finds the files of a chart that the repository has, but that Flux leaves out of its artifact.
 *
 * An example: a template has `.Files.Get "logo.png"`. Flux drops `*.png`, and Helm returns an empty
 * text for a missing file. So the release is installed without an error, and without the picture.
 */
import { basename, join } from "node:path";
import { unlessThrown } from "../../contract/errors";
import { clampPath } from "../tree/artifact";
import type { ArtifactFile, SourceFiles } from "../tree/artifact";
import type { GitCheckout } from "../tree/checkout";
import { ignoreMatcher, parseIgnorePatterns } from "../tree/ignore";
import { readYamlDocuments } from "../tree/inputs";
import { isTrueAt, listAt, textAt, textsAt } from "../tree/json";
import type { JsonMap } from "../tree/json";

/** Helm parses these. Any other file of a chart reaches a release only through `.Files`. */
export const PARSED_BY_HELM =
  /(^|\/)(Chart\.yaml$|values\.(yaml|schema\.json)$|templates\/|crds\/|charts\/[^/]+$)/;

const NAMED_READ = /\.Files\.(?:Get|GetBytes|Lines)\s+"([^"]+)"/g;
/** With one of these actions, a part of a template may never run. */
const BRANCH = /\{\{-?\s*((if|with|range|define|block)\b|\/\*)/;

interface LeftOutFile {
  /** Relative to the root of the repository. */
  path: string;
  /** False: charts are not rendered here, so the release may work without it. */
  isCertain: boolean;
}

/** Tells whether `.helmignore` excludes a file, by its path in the chart. */
export function helmIgnoreMatcher(file: ArtifactFile | undefined): (name: string) => boolean {
  const patterns = parseIgnorePatterns(file?.read().toString() ?? "", ".helmignore");
  const excluding = ignoreMatcher(patterns);
  return (name) => patterns.length > 0 && excluding(name) !== undefined;
}

/** The left-out files that a chart or its values may need. `spec`: that of a HelmChart. */
export function findLeftOutFiles(
  spec: JsonMap,
  checkout: GitCheckout,
  artifact: SourceFiles,
): LeftOutFile[] {
  const chart = clampPath(textAt(spec, "chart"));
  const isOptional = isTrueAt(spec, "ignoreMissingValuesFiles");
  const named = [
    // A chart can also be one archive.
    { path: chart, isCertain: true },
    { path: join(chart, "Chart.yaml"), isCertain: true },
    ...textsAt(spec, "valuesFiles").map((one) => ({
      path: clampPath(one),
      isCertain: !isOptional,
    })),
  ];
  // A condition can turn a dependency off.
  const ofDependencies = localDependencies(chart, artifact)
    .flatMap((directory) => leftOutIn(directory, checkout, artifact))
    .map(({ path }) => ({ path, isCertain: false }));
  return [
    ...named.filter(({ path }) => checkout.get(path) !== undefined && !artifact.has(path)),
    ...leftOutIn(chart, checkout, artifact),
    ...ofDependencies,
  ];
}

/** The directories of the charts that Chart.yaml names with `file://`. */
function localDependencies(chart: string, artifact: SourceFiles): string[] {
  const file = artifact.files.get(join(chart, "Chart.yaml"));
  const [metadata] = (file && unlessThrown(() => readYamlDocuments(file))) ?? [];
  return listAt(metadata, "dependencies")
    .flatMap((one) => /^file:\/\/(.+)/.exec(textAt(one, "repository"))?.[1] ?? [])
    .map((path) => clampPath(join(chart, path)));
}

/** Covers the subcharts in `charts/` too. Flux leaves nothing out of an archive. */
function leftOutIn(chart: string, checkout: GitCheckout, artifact: SourceFiles): LeftOutFile[] {
  const isIgnored = helmIgnoreMatcher(artifact.files.get(join(chart, ".helmignore")));
  const absent = checkout
    .below(chart)
    .map(([name]) => name)
    .filter((name) => !artifact.has(join(chart, name)) && !isIgnored(name));
  if (absent.length === 0) return [];
  const reads = artifact
    .below(chart)
    .filter(([name]) => !isIgnored(name))
    .flatMap(([name, file]) => findFileReads(name, file));
  return absent.flatMap((name) => {
    const own = reads.filter(({ matches }) => matches(name));
    const isParsed = PARSED_BY_HELM.test(name) && !isHidden(name);
    if (own.length === 0 && !isParsed) return [];
    return { path: join(chart, name), isCertain: own.some(({ isCertain }) => isCertain) };
  });
}

/** Such as `.gitignore`, which Flux always leaves out. */
const isHidden = (name: string): boolean => /(^|\/)\./.test(name);

/** A use of `.Files` in a template. */
interface FileRead {
  /** Whether it can read this file, by its path in the top chart. */
  matches: (name: string) => boolean;
  isCertain: boolean;
}

/** A read is certain only if it names its file, and Helm always runs all of the template. */
function findFileReads(template: string, file: ArtifactFile): FileRead[] {
  const subchart = /^((?:charts\/[^/]+\/)*)templates\//.exec(template)?.[1];
  if (subchart === undefined) return [];
  const text = unlessThrown(file.read)?.toString() ?? "";
  const isPartial = basename(template).startsWith("_");
  const isCertain = subchart === "" && !isPartial && !BRANCH.test(text);
  const reads: FileRead[] = Array.from(text.matchAll(NAMED_READ), ([, path = ""]) => ({
    matches: (name) => name === subchart + path,
    isCertain,
  }));
  if (text.replace(NAMED_READ, "").includes(".Files")) {
    reads.push({
      matches: (name) => name.startsWith(subchart) && !isHidden(name),
      isCertain: false,
    });
  }
  return reads;
}
