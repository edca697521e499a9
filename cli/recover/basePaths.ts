/** Finds where OpenEBS makes the volumes of a site. A new cluster has no volume that shows it. */
import { parse } from "yaml";
import { z } from "zod";
import { unlessThrown } from "../../contract/errors";
import { parseJson } from "../../contract/json";
import type { JsonMap } from "../../contract/json";
import { dig } from "../../gitops/tree/json";

interface ReadableObject {
  kind: string;
  read: () => Promise<{ object: JsonMap }>;
}

const classSettings = z.array(z.object({ name: z.string(), value: z.unknown().optional() }));

/** Reads the values of the seeds, which are JSON, and the StorageClasses of the tree. */
export async function listVolumeBasePaths(
  seedValues: readonly string[],
  objects: readonly ReadableObject[],
): Promise<string[]> {
  const ofSeeds = seedValues.flatMap((text) => basePathsInValues(parseJson(text)));
  const classes = objects.filter(({ kind }) => kind === "StorageClass");
  const contents = await Promise.all(classes.map((one) => one.read()));
  return [...ofSeeds, ...contents.map(({ object }) => basePathOfClass(object))].filter(
    (path): path is string => typeof path === "string" && path.startsWith("/"),
  );
}

/** The charts of OpenEBS have the key at several depths. */
function basePathsInValues(values: unknown): unknown[] {
  if (typeof values !== "object" || values === null) return [];
  return Object.entries(values).flatMap(([key, value]: [string, unknown]) =>
    key === "basePath" ? [value] : basePathsInValues(value),
  );
}

function basePathOfClass(storageClass: JsonMap): unknown {
  const text = dig(storageClass, "metadata", "annotations", "cas.openebs.io/config");
  if (typeof text !== "string") return undefined;
  const settings = unlessThrown(() => classSettings.parse(parse(text)));
  return settings?.find(({ name }) => name === "BasePath")?.value;
}
