/** The inputs and outputs of `NixClosure`. */
import { z } from "zod";
import { buildLocationField, nameField, storePathField } from "./fields";
import { pinnedHostFields } from "./placement";

const root = z
  .object({
    drvPath: storePathField.describe("The derivation."),
    outPath: storePathField.describe("Its output."),
  })
  .meta({ id: "ClosureRoot" });

/** In a state from before closures had records, while the host has no record. */
export const UNRECORDED_OWNER = "unrecorded";

export const inputs = z.object({
  ...pinnedHostFields,
  name: nameField.describe("Directory of the GC roots: /nix/var/nix/gcroots/pulumi-microvm/NAME."),
  roots: z
    .record(z.string().regex(/^[a-zA-Z][a-zA-Z0-9]*$/), root)
    .describe("Name of the GC root -> what it keeps."),
  build: buildLocationField,
  packages: z
    .record(z.string(), z.string())
    .default({})
    .describe("Package -> version, for the preview. A change of it alone causes no update."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  paths: z.record(z.string(), z.string()).describe("GC root -> valid Nix store path on the host."),
  ownership: z
    .string()
    .default(UNRECORDED_OWNER)
    .describe(
      "owned, renamed, altered, missing or `owned by URN`; unrecorded until its next change.",
    ),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "NixClosure",
  description: "Nix store paths on a host with all their dependencies, kept by GC roots.",
  inputs,
  outputs,
} as const;
