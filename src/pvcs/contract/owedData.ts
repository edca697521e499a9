/**
 * What a PVC is owed: data that a rename, a restore, a move or a recovery has yet to give it.
 * pvcs/clients/owed stores it in the cluster, and holds the PVC's pods meanwhile. Pure.
 */
import { z } from "zod";
import { ownCommand } from "../../contract/commands";
import { renameOriginSchema } from "./renames";

const fields = z.record(z.string(), z.unknown());

/** What is needed to make a PVC again. */
export const savedPvcSchema = z.object({
  metadata: fields,
  spec: fields,
  managedFields: z.unknown().optional(),
});
export type SavedPvc = z.infer<typeof savedPvcSchema>;

/** A directory on a worker. Its volume has the directory's name, by which backups know it. */
const directory = { volume: z.string(), node: z.string(), path: z.string() };

const dataSource = z.discriminatedUnion("kind", [
  /** A volume of the cluster. If another PVC still has it, the wait includes that PVC's end. */
  z.object({
    kind: z.literal("volume"),
    volume: z.string(),
    rename: renameOriginSchema.optional(),
  }),
  /** A backup, for a new volume. `node`: the worker that gets it, if the app may run there. */
  z.object({ kind: z.literal("backup"), snapshot: z.string(), node: z.string().optional() }),
  /** A directory that the cluster has no volume for. */
  z.object({ kind: z.literal("directory"), ...directory }),
  /** A directory that is yet to be copied from another one. */
  z.object({ kind: z.literal("copy"), ...directory, of: z.object(directory) }),
  /** A new, empty volume. */
  z.object({ kind: z.literal("empty") }),
  /** A recovery has found several sources, or none. Only the owner can name one. */
  z.object({ kind: z.literal("undecided") }),
]);
export type DataSource = z.infer<typeof dataSource>;

export const owedDataSchema = z.object({
  claim: z.object({ namespace: z.string(), name: z.string() }),
  source: dataSource,
  /** How many PVCs of its namespace have begun to wait with it, itself included. */
  together: z.int().optional(),
  /** The volume that the source has become, once it has all data. */
  filled: z.string().optional(),
  /** The volume that the PVC had when the wait began. It is retained. */
  former: z.string().optional(),
  /** A PVC cannot change its volume, so it is deleted, and made again from this. */
  saved: savedPvcSchema.optional(),
});
export type OwedData = z.infer<typeof owedDataSchema>;

/** The volume that the PVC gets. Undefined while that does not exist, and for an empty one. */
export const dueVolume = ({ source, filled }: OwedData): string | undefined =>
  source.kind === "volume" ? source.volume : filled;

/** `up` continues such a wait, because it also ends the old PVC. */
export const isOfRename = ({ source }: Pick<OwedData, "source">): boolean =>
  source.kind === "volume" && source.rename !== undefined;

/** What the PVC waits for, as the end of a sentence. */
export function describeDataSource(source: DataSource): string {
  switch (source.kind) {
    case "volume":
      return `the volume ${source.volume}`;
    case "backup":
      return `the backup ${source.snapshot.slice(0, 8)}`;
    case "directory":
      return `its directory on ${source.node}`;
    case "copy":
      return `its move from ${source.of.node} to ${source.node}`;
    case "empty":
      return "an empty volume";
    case "undecided":
      return "your choice of its data";
  }
}

/** The command that continues this wait. */
export const continueOwedDataCommand = (owed: Pick<OwedData, "claim" | "source">): string =>
  ownCommand(isOfRename(owed) ? "up" : `pvc restore ${owed.claim.namespace}`);
