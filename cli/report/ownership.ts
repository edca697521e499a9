/** Who changes what in the cluster, in a status. Pure. */
import { z } from "zod";
import type { ResourceStatus } from "../../provider/operations";

/** Object -> pulumi, or a controller and its object. */
export type Ownership = Record<string, string>;

/** Absent for a resource that sees no objects, or that could not be read. */
const writers = z.record(z.string(), z.string()).catch({});

export function ownershipIn(resources: readonly ResourceStatus[]): Ownership {
  const found = resources.flatMap(({ observed }) =>
    Object.entries(writers.parse(observed?.["writers"])),
  );
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

export const OWNERSHIP_COLUMNS = ["OBJECT IN THE CLUSTER", "CHANGED BY"];
