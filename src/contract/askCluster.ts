/**
 * The provider's functions with which the program reaches the cluster through the hypervisors. The
 * argument `question` and the result `answer` of each are secret texts of JSON. Pure.
 */
import { z } from "zod";

/** Sends one request to the Kubernetes API. It changes nothing. */
export const ASK_CLUSTER_TOKEN = "microvm:index:askCluster";

export const kubeRequestSchema = z.object({
  /** A PATCH is always a dry run. */
  method: z.enum(["GET", "PATCH"]),
  path: z.string().regex(/^\/apis?\/[^#]*$/),
  headers: z.record(z.string(), z.string()),
  body: z.string().optional(),
});

/** Protects fields from the next update: clients/kube/managedFields.ts. It changes no value. */
export const KEEP_FIELDS = "microvm:index:keepFields";

export const keepFieldsRequestSchema = z.object({
  path: kubeRequestSchema.shape.path,
  apiVersion: z.string(),
  /** In the format FieldsV1. They replace the fields that were kept before. */
  fields: z.record(z.string(), z.unknown()),
});
export type KeepFieldsRequest = z.infer<typeof keepFieldsRequestSchema>;

export const kubeResponseSchema = z.union([
  z.object({ status: z.number(), body: z.string() }),
  /** The API has refused the request. */
  z.object({ code: z.number(), reason: z.string(), message: z.string() }),
  /** Why it has not answered. */
  // The error, from `exportMarkedText`.
  z.object({ silence: z.array(z.string()) }),
]);
export type AskClusterResponse = z.infer<typeof kubeResponseSchema>;
