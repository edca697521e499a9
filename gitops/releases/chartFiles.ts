/** The files of charts that are in the repository. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync } from "node:fs";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { cacheDirectory } from "../../base/cache";
import { sha256 } from "../../base/hash";
import { unlessThrown } from "../../contract/errors";
import { clampPath, lazyArtifactFile } from "../tree/artifact";
import type { ArtifactFile, SourceFiles } from "../tree/artifact";
import type { GitCheckout } from "../tree/checkout";
import { readIfBlob } from "../tree/gitFiles";
import { ignoreMatcher, parseIgnorePatterns } from "../tree/ignore";
import { isTrueAt, mapAt, textAt, textsAt } from "../tree/json";
import { TreeLimitError } from "../tree/limits";
import { namespacedKey, plainObjects } from "../tree/settle";
import { parseSourceRef } from "../tree/sources";
import { readForFlux } from "../tree/unusable";
import type { FluxTree } from "../tree/walk";

/**
 * A directory in which Helm finds the chart at `path` as Flux gets it. That is the chart's own
 * directory if it has the same files, and otherwise a copy in the cache.
 */
export function chartDirectoryForHelm(checkout: GitCheckout, path: string): string {
  const own = join(checkout.root, path);
  if (checkout.commit === undefined) return own;
  const files = new Map(checkout.below(path));
  const onDisk = (
    unlessThrown(() => readdirSync(own, { recursive: true, withFileTypes: true })) ?? []
  )
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(own, join(parentPath, name)));
  // Flux downloads the dependencies that a commit lacks. Helm needs them beside the chart.
  for (const name of onDisk.filter((one) => /^charts\/[^/]+\.tgz$/.test(one) && !files.has(one))) {
    files.set(name, lazyArtifactFile(own, name));
  }
  const isSame =
    onDisk.every((name) => files.has(name)) &&
    [...files].every(([name, { blob }]) => blob === undefined || readIfBlob(join(own, name), blob));
  return isSame ? own : copyToCache(files);
}

/** The name is a hash of the content, so that a preview and its `up` have the same path. */
function copyToCache(files: ReadonlyMap<string, ArtifactFile>): string {
  const hashes = [...files].map(([name, { blob, read }]) => [name, blob ?? sha256(read())]);
  const directory = join(cacheDirectory("charts"), sha256(JSON.stringify(hashes)));
  if (existsSync(directory)) return directory;
  mkdirSync(dirname(directory), { recursive: true, mode: 0o700 });
  const unfinished = mkdtempSync(`${directory}.`);
  try {
    for (const [name, { read }] of files) {
      mkdirSync(dirname(join(unfinished, name)), { recursive: true });
      writeFileSync(join(unfinished, name), read());
    }
    renameSync(unfinished, directory);
  } catch (error) {
    rmSync(unfinished, { recursive: true, force: true });
    // Another run may have been faster.
    if (!existsSync(directory)) throw error;
  }
  return directory;
}

/**
 * The paths of the charts and values that the tree installs from the repository. Throws a
 * FluxBuildError if Flux cannot use one of their files.
 */
export async function readChartPaths(tree: FluxTree, checkout: GitCheckout): Promise<string[]> {
  const users = tree.objects.filter(({ kind }) => kind === "HelmRelease" || kind === "HelmChart");
  const paths: string[] = [];
  let artifact: SourceFiles | undefined;
  for (const { one, object } of await plainObjects(users)) {
    const spec = mapAt(object, "spec", ...(one.kind === "HelmRelease" ? ["chart", "spec"] : []));
    const source = parseSourceRef(spec["sourceRef"], one.namespace);
    const isOwn =
      source.kind === "GitRepository" && tree.repositories?.includes(namespacedKey(source));
    if (isOwn !== true || isTrueAt(object, "spec", "suspend")) continue;
    artifact ??= checkout.artifact({});
    const chart = clampPath(textAt(spec, "chart"));
    // A chart can also be one archive.
    const named = [chart, ...textsAt(spec, "valuesFiles").map(clampPath)];
    const isNew = !paths.includes(chart);
    paths.push(...named);
    const files = named.flatMap((path) => artifact?.files.get(path) ?? []);
    if (isNew) files.push(...renderedFiles(new Map(artifact.below(chart))));
    for (const file of files) {
      try {
        readForFlux(file);
      } catch (error) {
        // Only Flux has to read all of it.
        if (!(error instanceof TreeLimitError)) throw error;
      }
    }
  }
  return paths;
}

/** Helm parses these. Any other file of a chart reaches a release only through `.Files`. */
const PARSED =
  /(^|\/)(Chart\.yaml$|values\.(yaml|schema\.json)$|templates\/|crds\/|charts\/[^/]+$)/;

function renderedFiles(chart: ReadonlyMap<string, ArtifactFile>): ArtifactFile[] {
  const ignored = chart.get(".helmignore")?.read().toString() ?? "";
  const excluding = ignoreMatcher(parseIgnorePatterns(ignored, ".helmignore"));
  const kept = [...chart].filter(([name]) => ignored === "" || !excluding(name));
  const usesFiles = kept.some(
    ([name, { read }]) => name.includes("templates/") && unlessThrown(read)?.includes(".Files"),
  );
  return kept.filter(([name]) => usesFiles || PARSED.test(name)).map(([, file]) => file);
}
