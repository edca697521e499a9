/** The inputs and outputs of `SiteBackup`. */
import { z } from "zod";
import { bucketInputs } from "./backups";
import { SECRET_PROPERTIES } from "../../../contract/resources/secrets";

export const inputs = bucketInputs.extend({
  password: bucketInputs.shape.password.describe("The members' password. Its key is removed."),
  hasStackPassphrase: z.boolean().optional().describe("A passphrase encrypts the stack's secrets."),
  passphrase: z.string().optional().describe("Opens the backup of a stack without a passphrase."),
  directories: z.array(z.string()).min(1).describe("The project, and then the site's other parts."),
  settingsFile: z.string().describe("Pulumi.STACK.yaml. It is saved even if Git ignores it."),
  siteFile: z.string().optional().describe("The site file. It is saved even if Git ignores it."),
  files: z.string().describe("SHA-256 of the commits, and of the files' names and contents."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "saved, unread, pending, missing, replaced, passphrase refused, no passphrase, other keys.",
    ),
  stateKey: z
    .string()
    .optional()
    .describe("A second password. It lets the provider give the backup a new passphrase."),
  tag: z.string().optional().describe("Marks the snapshots of this state. It prunes no others."),
  newest: z.string().optional().describe("ID of the newest snapshot after the last backup."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "SiteBackup",
  description:
    "A backup of what Git tracks of the site, in the bucket. The passphrase of the stack opens " +
    "it, and no member of the cluster can. Removing the resource deletes nothing.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.SiteBackup,
} as const;
