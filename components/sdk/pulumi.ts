/**
 * The parts of Pulumi's SDK that the program uses, each from its own file. The SDK's index also
 * loads TypeScript, and in older versions npm's arborist: a sixth of a small pass.
 * tests/grpc/loading.test.ts checks that nothing imports the index.
 */
import { createRequire } from "node:module";

export { RunError, log } from "./messages";
export { Config } from "@pulumi/pulumi/config";
export { getOrganization, getProject, getRootDirectory, getStack } from "@pulumi/pulumi/metadata";
export { allConfig } from "@pulumi/pulumi/runtime/config";
export { getMonitor, isDryRun } from "@pulumi/pulumi/runtime/settings";
export { getStackResource, registerStackTransformation } from "@pulumi/pulumi/runtime/stack";
export { StackReference } from "@pulumi/pulumi/stackReference";
export {
  all,
  isSecret,
  jsonStringify,
  Output,
  output,
  recover,
  secret,
} from "@pulumi/pulumi/output";
export type { Input } from "@pulumi/pulumi/output";
export {
  ComponentResource,
  CustomResource,
  ProviderResource,
  mergeOptions,
} from "@pulumi/pulumi/resource";
export type {
  ComponentResourceOptions,
  CustomResourceOptions,
  Resource,
  ResourceOptions,
} from "@pulumi/pulumi/resource";

/** Loads a module at its first use: one that is large, or that a newer SDK may lack. */
export const requireLazily: <Module>(id: string) => Module = createRequire(__filename);
