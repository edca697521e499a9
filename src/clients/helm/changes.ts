/** What changes between two renderings of a release, for a preview. Pure. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { pairedLeaves } from "../../base/pairedFields";
import { plural, shortList } from "../../contract/plural";
import { isWorkload, kubeTitle } from "./manifests";
import type { Manifest } from "./manifests";

const PATHS_PER_OBJECT = 5;
/** Of changes that neither remove nor restart anything. The others are never cut. */
const MAX_LINES = 40;

/** One line for each object. */
export interface ManifestChanges {
  restarted: string[];
  removed: string[];
  changed: string[];
  added: string[];
}

const kept = z.object({
  metadata: z.object({ annotations: z.object({ "helm.sh/resource-policy": z.literal("keep") }) }),
});

/** Lists the changed objects. It names fields, never their values, which may be secret. */
export function diffHelmManifests(
  before: readonly Manifest[],
  after: readonly Manifest[],
): ManifestChanges {
  const old = new Map(before.map((one) => [kubeTitle(one), one]));
  const fresh = new Map(after.map((one) => [kubeTitle(one), one]));
  const changes: ManifestChanges = { restarted: [], removed: [], changed: [], added: [] };
  for (const [label, { content }] of old) {
    if (fresh.has(label)) continue;
    if (!kept.safeParse(content).success) changes.removed.push(`- ${label}`);
    else changes.changed.push(`~ ${label}: leaves the release, and stays in the cluster`);
  }
  for (const [label, manifest] of fresh) {
    const was = old.get(label);
    const paths = was && pathsOf(was.content, manifest.content);
    if (paths === undefined) changes.added.push(`+ ${label}`);
    else if (paths.some((path) => restartsPods(manifest, path))) {
      changes.restarted.push(`${changeLine(label, paths)} (its pods restart)`);
    } else if (paths.length > 0) changes.changed.push(changeLine(label, paths));
  }
  return changes;
}

/** Formats the changes, restarts and removals first. A long list begins with their numbers. */
export function helmDiffLines({ restarted, removed, changed, added }: ManifestChanges): string[] {
  const first = [...restarted, ...removed];
  const others = [...changed, ...added];
  if (first.length + others.length === 0) return ["no object changes"];
  const counts =
    `${plural(restarted.length, "restart")}, ${plural(removed.length, "removal")}, ` +
    `${plural(changed.length, "other change")}, ${plural(added.length, "new object")}`;
  const more = others.length - MAX_LINES;
  return [
    ...(first.length + others.length > MAX_LINES ? [counts] : []),
    ...first,
    ...others.slice(0, MAX_LINES),
    ...(more > 0 ? [`and ${plural(more, "more object")}`] : []),
  ];
}

/** Rook restarts the daemons of Ceph for another image. */
function restartsPods(manifest: Manifest, path: string): boolean {
  if (manifest.kind === "CephCluster") return path === "spec.cephVersion.image";
  return isWorkload(manifest) && path.startsWith("spec.template");
}

function changeLine(label: string, paths: readonly string[]): string {
  return `~ ${label}: ${shortList(PATHS_PER_OBJECT, paths)}`;
}

function pathsOf(before: unknown, after: unknown): string[] {
  if (isDeepStrictEqual(before, after)) return [];
  return pairedLeaves({ key: "", before, after }, isParent, pathBelow)
    .filter((leaf) => !isDeepStrictEqual(leaf.before, leaf.after))
    .map(({ key }) => key);
}

function pathBelow(path: string, key: string, parent: unknown): string {
  if (Array.isArray(parent)) return `${path}[${key}]`;
  return path === "" ? key : `${path}.${key}`;
}

const isParent = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;
