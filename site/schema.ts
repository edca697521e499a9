/** The schema of the site file. site.schema.json and docs/site-file.md are generated from it. */
import { z } from "zod";
import { clusterSchema } from "./cluster/schema";
import { copiesSchema } from "./copies/schema";
import { gitOpsSchema } from "./gitops/schema";
import { hypervisorSchema, sshSchema } from "./hypervisor/schema";
import { namedSchema, networkSchema } from "./network/schema";
import { choice, key, section } from "./parse/keys";
import { flakeReference, name } from "./parse/scalars";
import { profileSchema, vmSchema } from "./vm/schema";

export const SITE = {
  flake: key(
    flakeReference,
    "Flake reference with the output pulumiMicrovm. ./ and ../ are relative to this file.",
  ).required(),
  onDestroy: choice(
    ["keep", "erase"],
    "What `pulumi destroy` leaves on the hypervisors. keep (default): each VM's /etc, and its " +
      "volumes as their onDelete says. erase: none of them, except " +
      "[protected and imported data](operations.md#erase-a-stack). A copy always has erase.",
  ),
  copies: copiesSchema.optional(),
  ssh: sshSchema.optional(),
  network: networkSchema.optional(),
  networks: z
    .record(name, namedSchema)
    .optional()
    .describe("Networks besides the LAN, by name. Default: none."),
  cluster: clusterSchema.optional(),
  gitops: gitOpsSchema.optional(),
  profiles: z
    .record(name, profileSchema)
    .nullable()
    .optional()
    .describe("Defaults for VMs, by the name of the profile. Default: none."),
  hypervisors: z.record(name, hypervisorSchema).optional().describe("Hypervisors by name."),
  vms: z.record(name, vmSchema).nullable().optional().describe("VMs by name. Default: none."),
};

export const siteSchema = section(SITE, "hypervisors");
