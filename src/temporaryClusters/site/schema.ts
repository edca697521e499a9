/** The keys of `copies`. */
import { z } from "zod";
import { fluxVariableSchema } from "../../site/gitops/schema";
import { singleIpSchema } from "../../site/network/scalars";
import { defaulted, durationKey, key, section } from "../../site/parse/keys";

export const MAX_TEMPORARY_CLUSTERS = 64;

export const TEMPORARY_CLUSTER_KEYS = {
  count: key(
    z.int().min(1).max(MAX_TEMPORARY_CLUSTERS),
    `How many temporary clusters can exist at the same time, 1 to ${MAX_TEMPORARY_CLUSTERS}.`,
  ).requiredByRule(),
  addressStep: key(
    z.int().min(1).max(65536),
    "Temporary cluster N adds (N - 1) times this number to each ip, to virtualIp, to " +
      "addresses, and to the addresses of cluster.loadBalancer.",
  ).requiredByRule(),
  addresses: defaulted(
    z.record(fluxVariableSchema, singleIpSchema),
    {},
    "Further addresses of temporary cluster 1 by name, such as INGRESS_IP. Each has its own " +
      "in gitops.settings, and its number as COPY. Default: none.",
  ),
  lifetime: durationKey(
    "8h",
    "How long a holder keeps a temporary cluster before `copy sweep` removes it.",
  ),
};

export const temporaryClustersSchema = section(
  TEMPORARY_CLUSTER_KEYS,
  "count",
  "addressStep",
).describe(
  "Makes stacks/dev.yaml the site of the temporary clusters dev-1, dev-2 and so on: " +
    "[temporary clusters](ci-and-state.md#temporary-clusters). " +
    "Default: the site has one permanent stack.",
);
