/**
 * Which paths of the repository are read for a site. An `up` installs what is there, but pushes the
 * commit, so they must be committed.
 */
import { join } from "node:path";
import type { ReadSeed, TreeContext } from "./releases/seeds";
import { pathOf } from "./tree/build";
import { textsAt } from "./tree/json";
import { FLUX_GROUPS, groupOf } from "./tree/objects";

/** Relative to the root. `path`: the root Kustomization's path. */
export async function pathsRead(
  { tree: { objects, unread } }: TreeContext,
  path: string,
  seeds: readonly ReadSeed[],
): Promise<string[]> {
  const skipped = unread.filter(({ isFault }) => !isFault).map((one) => one.kustomization);
  const followed = objects.filter(
    (one) =>
      one.kind === "Kustomization" &&
      groupOf(one) === FLUX_GROUPS.kustomize &&
      !skipped.includes(`${one.namespace}/${one.name}`),
  );
  const built = followed.map(async ({ read }) => {
    const { object } = await read();
    const directory = pathOf(object);
    return [directory, ...textsAt(object, "spec", "components").map((one) => join(directory, one))];
  });
  const ofCharts = seeds.flatMap(({ releases }) => releases.flatMap(({ paths }) => paths ?? []));
  return [...new Set([path, ...(await Promise.all(built)).flat(), ...ofCharts])];
}
