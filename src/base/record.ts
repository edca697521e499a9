/** Parses ownership records of a host. Pure. */
import { z } from "zod";
import { fromJson } from "../contract/json";
import { vmIdentitySchema } from "../recovery/contract";
import { vmAddressesSchema } from "./addresses";
import { ProviderError } from "./errors";

/** A release raises it if older releases would misread its records. */
export const RECORD_VERSION = 1;

const clusterSettings = z.object({
  podNetwork: z.string(),
  serviceNetwork: z.string(),
  nodeLocalLoadBalancing: z.boolean(),
});
/** Settings that cannot change in an existing cluster. */
export type FixedClusterSettings = z.infer<typeof clusterSettings>;

const recordSchema = z.object({
  version: z.literal(RECORD_VERSION),
  urn: z.string(),
  digest: z.string(),
  phase: z.string().optional(),
  bytes: z.number().optional(),
  restart: z.string().optional(),
  /** Whether the site wanted the VM to run. */
  running: z.boolean().optional(),
  onDelete: z.string().optional(),
  /** In the tenancy of a host: `erase`, or `keep` after the site has removed that. */
  onDestroy: z.string().optional(),
  /** The last text of `wipe` in the site. Only volumes have it. */
  wipe: z.string().optional(),
  ...vmAddressesSchema.shape,
  /** The k0s cluster that a VM has joined. */
  member: z.string().optional(),
  /** The path of a volume's image. */
  image: z.string().optional(),
  ...vmIdentitySchema.partial().shape,
  /** The controller that creates a cluster. This record is on its hypervisor. */
  founder: z.string().optional(),
  /** Only the record beside the data of a cluster has them, if `K0sCluster` wrote it. */
  settings: clusterSettings.optional(),
});
export type OwnershipRecord = z.infer<typeof recordSchema>;

/** Parses the JSON of a record. Undefined if there is none, or if it is invalid. */
export function parseRecord(text: string | undefined): OwnershipRecord | undefined {
  return fromJson(recordSchema, text);
}

const newerRecord = z.object({ version: z.int().gt(RECORD_VERSION) });

/**
 * Throws if a newer release has written the record, for any stack: it can claim the host, an image
 * or an address in a way that this release does not know. `what`: the machine and the record.
 */
export function refuseNewerRecord(what: string, text: string | undefined): void {
  const record = fromJson(newerRecord, text);
  if (record === undefined) return;
  throw new ProviderError(
    "newer-release",
    `${what} has version ${record.version}, but this release reads only version ${RECORD_VERSION}`,
    "A newer release has written it: upgrade pulumi-microvm in this project.",
  );
}

/** In these phases a volume needs no image: it is not created yet, or its removal has begun. */
export const PHASES_WITHOUT_IMAGE = ["creating", "trashing", "deleting"];
