/** Finds manifests that Flux does not apply, because the user has forgotten to list them. */
import { basename, dirname, join, relative } from "node:path";
import { printable } from "../base/printable";
import { ancestorDirectories } from "../base/project";
import { unlessThrown } from "../contract/errors";
import { withRemedyBelow } from "../contract/faults";
import { shortList } from "../contract/plural";
import { KUSTOMIZATION_FILES } from "./tree/artifact";
import type { ArtifactFile } from "./tree/artifact";
import type { GitCheckout } from "./tree/checkout";
import { readYamlDocuments } from "./tree/inputs";
import { textAt } from "./tree/json";
import type { FluxTree } from "./tree/walk";

/** How many entries one hint names. */
const NAMED = 5;

/**
 * One hint for each kustomization file of the tree with unlisted manifests below it. `isNew`
 * selects the files, by their path in the repository.
 */
export function unlistedManifestHints(
  tree: FluxTree,
  checkout: GitCheckout,
  isNew: (path: string) => boolean = () => true,
): string[] {
  // The part that was not read may use any file.
  if (tree.unread.some((one) => one.isFault || one.isUnavailable === true)) return [];
  const files = checkout.list();
  const used = new Set([...(tree.files ?? []), ...tree.objects.map(({ origin }) => origin.file)]);
  const kustomizations = byDirectory(files, KUSTOMIZATION_FILES);
  const charts = byDirectory(files, ["Chart.yaml"]);
  const mentioned = new Set([...kustomizations.values()].flatMap(mentionedPaths));
  const unlisted = new Map<ArtifactFile, Set<string>>();
  for (const file of files.filter(({ origin }) => !used.has(origin) && isNew(origin))) {
    const directories = ancestorDirectories(dirname(file.origin));
    const above = directories.flatMap((one) => kustomizations.get(one) ?? []);
    const owner = above.find(({ origin }) => used.has(origin));
    if (owner === undefined || directories.some((one) => charts.has(one))) continue;
    // A directory with its own kustomization file is listed as a whole.
    const inner = above[above.indexOf(owner) - 1];
    const entry = inner === undefined ? file.origin : dirname(inner.origin);
    if (mentioned.has(entry) || !isManifest(file)) continue;
    const name = relative(dirname(owner.origin), entry);
    unlisted.set(owner, (unlisted.get(owner) ?? new Set<string>()).add(name));
  }
  return [...unlisted].map(([{ shown }, entries]) =>
    withRemedyBelow(
      printable(`${shown} does not list ${shortList(NAMED, [...entries])}`),
      "Flux applies only what is listed. Add each to resources, or name it in a comment there.",
    ),
  );
}

function byDirectory(files: ArtifactFile[], names: readonly string[]): Map<string, ArtifactFile> {
  const named = files.filter(({ origin }) => names.includes(basename(origin)));
  return new Map(named.map((file) => [dirname(file.origin), file]));
}

/** Each word as a path. An entry that is commented out, or of another cluster, is no oversight. */
function mentionedPaths({ origin, read }: ArtifactFile): string[] {
  const words =
    unlessThrown(read)
      ?.toString()
      .match(/[^\s"'#,:=[\]{}]+/g) ?? [];
  return words.map((word) => join(dirname(origin), word, "."));
}

function isManifest(file: ArtifactFile): boolean {
  if (!/\.(ya?ml|json)$/.test(file.origin)) return false;
  const documents = unlessThrown(() => readYamlDocuments(file)) ?? [];
  return documents.some((one) => textAt(one, "apiVersion") !== "" && textAt(one, "kind") !== "");
}
