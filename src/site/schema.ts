/** The schema of the site file. site.schema.json and docs/site-file.md are generated from it. */
import { z } from "zod";
import { siteClusterSchema } from "./cluster/schema";
import { temporaryClustersSchema } from "../temporaryClusters/site/schema";
import { gitOpsSchema } from "./gitops/schema";
import { hypervisorSchema, siteSshSchema } from "./hypervisor/schema";
import { namedNetworkSchema, vmNetworkSchema } from "./network/schema";
import { enumKey, key, section } from "./parse/keys";
import { flakeRefSchema, nameSchema } from "./parse/scalars";
import { vmProfileSchema, vmSchema } from "./vm/schema";

export const TOP_LEVEL_SITE_KEYS = {
  flake: key(
    flakeRefSchema,
    "Flake reference with the output pulumiMicrovm. ./ and ../ are relative to this file.",
  ).required(),
  onDestroy: enumKey(
    ["keep", "erase"],
    "What `pulumi destroy` leaves on the hypervisors. keep (default): each VM's /etc, and its " +
      "volumes as their onDelete says. erase: none of them, except " +
      "[protected and imported data](operations.md#erase-a-stack). A temporary cluster " +
      "always has erase.",
  ),
  copies: temporaryClustersSchema.optional(),
  ssh: siteSshSchema.optional(),
  network: vmNetworkSchema.optional(),
  networks: z
    .record(nameSchema, namedNetworkSchema)
    .optional()
    .describe("Networks besides the LAN, by name. Default: none."),
  cluster: siteClusterSchema.optional(),
  gitops: gitOpsSchema.optional(),
  profiles: z
    .record(nameSchema, vmProfileSchema)
    .nullable()
    .optional()
    .describe("Defaults for VMs, by the name of the profile. Default: none."),
  hypervisors: z.record(nameSchema, hypervisorSchema).optional().describe("Hypervisors by name."),
  vms: z.record(nameSchema, vmSchema).nullable().optional().describe("VMs by name. Default: none."),
};

export const siteSchema = section(TOP_LEVEL_SITE_KEYS, "hypervisors");
