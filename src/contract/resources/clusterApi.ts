/** The inputs and outputs of `ClusterApi`. */
import { z } from "zod";
import { caFingerprintField } from "./fields";

export const inputs = z.object({
  cluster: z.string().min(1).describe("Name of the cluster."),
  endpoint: z.string().min(1).describe("Where clients reach the API: address or DNS name."),
  caFingerprint: caFingerprintField.describe("SHA-256 of the CA's certificate: AB:CD:..."),
  stopped: z
    .boolean()
    .optional()
    .describe("The site stops the API, so it is not contacted. Default: false."),
  digests: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      "Name of a setting or secret -> digest of the value that objects in the cluster get. With " +
        "stopped, a change is refused. With retainsVolumes, it is an update. Otherwise, it has " +
        "no effect.",
    ),
  retainsVolumes: z
    .boolean()
    .optional()
    .describe(
      "The site retains volumes, which an update does before objects change. Default: false.",
    ),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "ready; unreachable: the API does not answer to this machine at its endpoint; " +
        "stopped: as the site requires.",
    ),
  connection: z
    .string()
    .optional()
    .describe("Changes when an up finds the API back after an outage. Absent: there was none."),
  awaited: z
    .boolean()
    .optional()
    .describe("Only in a preview: the API does not answer, so the up will wait for it."),
  nextConnection: z
    .string()
    .optional()
    .describe("Only with awaited, and always unknown: the connection after that wait."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "ClusterApi",
  description:
    "The API of the cluster, as this machine reaches it at its endpoint. Objects in the cluster " +
    "depend on it. Removing the resource changes nothing.",
  inputs,
  outputs,
} as const;
