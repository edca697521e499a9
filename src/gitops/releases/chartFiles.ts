/** The files of charts that are in the repository. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync } from "node:fs";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { cacheDirectory } from "../../base/cache";
import { sha256 } from "../../base/hash";
import { getOrCreate } from "../../contract/collections";
import { unlessThrown } from "../../contract/errors";
import { clampPath, lazyArtifactFile } from "../tree/artifact";
import type { ArtifactFile, SourceFiles } from "../tree/artifact";
import type { GitCheckout } from "../tree/checkout";
import { FluxBuildError } from "../tree/commands";
import { readIfBlob } from "../tree/gitFiles";
import { isTrueAt, mapAt, textAt, textsAt } from "../tree/json";
import { TreeLimitError } from "../tree/limits";
import { isSame, objectLabel } from "../tree/objects";
import { namespacedKey, plainObjects } from "../tree/settle";
import { parseSourceRef } from "../tree/sources";
import { readForFlux } from "../tree/unusable";
import type { FluxTree } from "../tree/walk";
import { PARSED_BY_HELM, findLeftOutFiles, helmIgnoreMatcher } from "./leftOutFiles";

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
  const hasSameFiles =
    onDisk.every((name) => files.has(name)) &&
    [...files].every(([name, { blob }]) => blob === undefined || readIfBlob(join(own, name), blob));
  return hasSameFiles ? own : copyToCache(files);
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
 * FluxBuildError if Flux lacks or cannot use one of their files, and warns if that is in doubt.
 */
export async function readChartPaths(
  tree: FluxTree,
  checkout: GitCheckout,
  warn: (text: string) => void,
): Promise<string[]> {
  const users = tree.objects.filter(({ kind }) => kind === "HelmRelease" || kind === "HelmChart");
  const paths: string[] = [];
  const sources = await plainObjects(tree.objects.filter(({ kind }) => kind === "GitRepository"));
  const artifacts = new Map<string, SourceFiles>();
  const warnings = new Set<string>();
  for (const { one, object } of await plainObjects(users)) {
    const spec = mapAt(object, "spec", ...(one.kind === "HelmRelease" ? ["chart", "spec"] : []));
    const source = parseSourceRef(spec["sourceRef"], one.namespace);
    const isOwn =
      source.kind === "GitRepository" && tree.repositories?.includes(namespacedKey(source));
    if (isOwn !== true || isTrueAt(object, "spec", "suspend")) continue;
    const stated = sources.find((other) => isSame(other.one, source));
    const ignore = textAt(stated?.object, "spec", "ignore");
    const artifact = getOrCreate(artifacts, ignore, () => checkout.artifact({ ignore }));
    const chart = clampPath(textAt(spec, "chart"));
    // A chart can also be one archive.
    const named = [chart, ...textsAt(spec, "valuesFiles").map(clampPath)];
    const isNew = !paths.includes(chart);
    paths.push(...named);
    for (const { path, isCertain } of findLeftOutFiles(spec, checkout, artifact)) {
      const reads = `${objectLabel(one)} ${isCertain ? "needs" : "may need"}`;
      const what = `${reads} ${path}, which ${artifact.whyAbsent(path)}`;
      if (isCertain) throw new FluxBuildError(what);
      warnings.add(`${what}. If the chart does not use it, list it in its .helmignore`);
    }
    const files = named.flatMap((path) => artifact.files.get(path) ?? []);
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
  for (const text of warnings) warn(text);
  return paths;
}

function renderedFiles(chart: ReadonlyMap<string, ArtifactFile>): ArtifactFile[] {
  const isIgnored = helmIgnoreMatcher(chart.get(".helmignore"));
  const kept = [...chart].filter(([name]) => !isIgnored(name));
  const usesFiles = kept.some(
    ([name, { read }]) => name.includes("templates/") && unlessThrown(read)?.includes(".Files"),
  );
  return kept.filter(([name]) => usesFiles || PARSED_BY_HELM.test(name)).map(([, file]) => file);
}
