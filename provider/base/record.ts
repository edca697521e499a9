/** Parses ownership records of a host. Pure. */
import { z } from "zod";

const clusterSettings = z.object({
  podNetwork: z.string(),
  serviceNetwork: z.string(),
  nodeLocalLoadBalancing: z.boolean(),
});
/** Settings that cannot change in an existing cluster. */
export type ClusterSettings = z.infer<typeof clusterSettings>;

const recordSchema = z.object({
  version: z.literal(1),
  urn: z.string(),
  digest: z.string(),
  phase: z.string().optional(),
  bytes: z.number().optional(),
  restart: z.string().optional(),
  onDelete: z.string().optional(),
  /** The last text of `wipe` in the site. Only volumes have it. */
  wipe: z.string().optional(),
  /** The VM's addresses, which no other machine may use. Records of older versions lack them. */
  address: z.string().optional(),
  mac: z.string().optional(),
  vsockCid: z.string().optional(),
  /** The k0s cluster that a VM has joined. */
  member: z.string().optional(),
  /** The path of a volume's image. */
  image: z.string().optional(),
  /** The controller that creates a cluster. This record is on its hypervisor. */
  founder: z.string().optional(),
  /** Only the record beside the data of a cluster has them, if `K0sCluster` wrote it. */
  settings: clusterSettings.optional(),
});
export type OwnershipRecord = z.infer<typeof recordSchema>;

/** Undefined if there is no record, or if it cannot be read. */
export function parseRecord(text: string | undefined): OwnershipRecord | undefined {
  if (text === undefined) return undefined;
  try {
    return recordSchema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}
