/** Makes the classes of resources, and their types, from the declarations in contract/resources. */
import type { ResourceOutputs, ResourceType } from "../../contract/resources";
import { SECRET_PROPERTIES } from "../../contract/resources/secrets";
import { hideCallSite } from "./callSite";
import { noteResource } from "./declared";
import * as pulumi from "./pulumi";
import { expectRegistration } from "./unfinished";

/**
 * The arguments for these inputs. An input with a default is required, so that the program cannot
 * forget it, unless `Optional` names it. An input that a release adds must be optional.
 */
export type ResourceArgs<Inputs, Optional extends keyof Inputs = never> = {
  [K in keyof Omit<Inputs, Optional>]: Argument<Inputs[K]>;
} & { [K in keyof Pick<Inputs, Optional>]?: Argument<Inputs[K] | undefined> };

type Argument<T> = pulumi.Input<WithInputs<T>>;

/** The elements of a list or a map may be outputs too. */
type WithInputs<T> = T extends (infer Element)[]
  ? pulumi.Input<Element>[]
  : string extends keyof T
    ? Record<string, pulumi.Input<T[keyof T]>>
    : T;

/** Every key must be stated, also an optional one. Its value may still be undefined. */
export type AllKeysStated<T> = { [K in keyof Required<T>]: T[K] };

/**
 * Handles rejected outputs. The engine already reports the failure of a resource. Otherwise, the
 * SDK would report it again as an unhandled exception for each output that nothing reads.
 */
export function muteRejections<R extends pulumi.Resource>(resource: R): R {
  expectRegistration(resource);
  for (const value of Object.values(resource)) {
    if (pulumi.Output.isInstance(value)) pulumi.recover(value, () => undefined);
  }
  return resource;
}

/** The SDK's class is abstract. */
export class CustomResourceBase extends pulumi.CustomResource {}

/** A subclass states its arguments: `extends resourceClass("Volume")<VolumeArgs>`. */
export type ResourceClass<State> = typeof CustomResourceBase &
  (new <Args extends object>(
    name: string,
    args: Args,
    opts?: pulumi.CustomResourceOptions,
  ) => CustomResourceBase & { readonly [K in keyof State]: pulumi.Output<State[K]> });

type Secrets = Partial<Record<"secretInputs" | "secretOutputs", readonly string[]>>;
const secrets: Partial<Record<ResourceType, Secrets>> = SECRET_PROPERTIES;

/**
 * The base class of a resource. `outputs`: only those that the program reads, since each one costs
 * time in each pass.
 */
export function resourceClass<
  T extends ResourceType,
  Name extends keyof ResourceOutputs<T> = never,
>(type: T, ...outputs: Name[]): ResourceClass<Pick<ResourceOutputs<T>, Name>>;
export function resourceClass(type: ResourceType, ...outputs: string[]): object {
  const { secretInputs = [], secretOutputs } = secrets[type] ?? {};
  const marked = ([key, value]: [string, unknown]): [string, unknown] =>
    secretInputs.includes(key) && value !== undefined ? [key, pulumi.secret(value)] : [key, value];
  // The SDK makes an output for each property that it gets.
  const unset = outputs.map((key): [string, unknown] => [key, undefined]);
  const secret = secretOutputs && { additionalSecretOutputs: [...secretOutputs] };
  return class extends CustomResourceBase {
    constructor(name: string, args: object, opts?: pulumi.CustomResourceOptions) {
      const properties = Object.fromEntries([...unset, ...Object.entries(args).map(marked)]);
      const options = secret ? pulumi.mergeOptions(opts, secret) : opts;
      const restore = hideCallSite();
      try {
        super(`microvm:index:${type}`, name, properties, options);
      } finally {
        restore();
      }
      noteResource(`microvm:index:${type}`, name, opts);
      muteRejections(this);
    }
  };
}
