/** A stack as the commands know it. pulumi/resources.ts reads the properties of its resources. */
import { hostNameNow } from "../../base/configSchema";
import { revealSecrets } from "../../base/wire";
import type { WireValue } from "../../base/wire";
import type { ProviderConfig } from "../../contract/resources/config";
import type { RawProperties } from "../pulumi/resources";

export interface StackResource {
  urn: string;
  /** Its token. */
  type: string;
  id: string;
  inputs: RawProperties<WireValue>;
  outputs: RawProperties<WireValue>;
  /** Its time limit for an update, from `customTimeouts`. Absent: the default of its type. */
  updateSeconds?: number;
}

export interface Stack {
  config: ProviderConfig;
  /** The resources of package `microvm`. */
  resources: StackResource[];
  /** How every URN of the stack begins. */
  prefix: string;
}

/** The present name of the hypervisor of a resource. Undefined for a resource of the cluster. */
export const findResourceHost = (
  config: ProviderConfig,
  { inputs: { host } }: Pick<StackResource, "inputs">,
): string | undefined => (typeof host === "string" ? hostNameNow(config, host) : undefined);

/** The resources with their secret properties, which must then stay out of all output. */
export const withRevealedSecrets = (resources: readonly StackResource[]): StackResource[] =>
  resources.map((one) => ({
    ...one,
    inputs: revealSecrets(one.inputs),
    outputs: revealSecrets(one.outputs),
  }));
