/** The inputs and outputs of `LoadBalancer`. */
import { z } from "zod";
import { caFingerprintField } from "./fields";

export const inputs = z.object({
  cluster: z.string().min(1).describe("Name of the cluster."),
  caFingerprint: caFingerprintField.describe("SHA-256 of the cluster's CA: AB:CD:..."),
  range: z.array(z.ipv4()).min(1).describe("Each address that a Service can get."),
  addresses: z
    .record(z.string(), z.ipv4())
    .default({})
    .describe("Addresses of the range that Services get last, unless they ask for them."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z.string().describe("applied; changed: the pool or the policy is missing or differs."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "LoadBalancer",
  description:
    "Cilium's pool of addresses for Services, and its policy that announces them, for a site " +
    "without a GitOps tree. Removing the resource deletes both, unless Flux applies them.",
  inputs,
  outputs,
} as const;
