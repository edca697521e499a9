/** Makes the classes of resources, and their types, from the declarations in contract/resources. */
import type { ResourceInputs, ResourceOutputs, ResourceType } from "../../src/contract/resources";
import { PROPERTY_NAMES } from "../../src/contract/resources/generated";
import type { InputDescriptions, OutputDescriptions } from "../../src/contract/resources/generated";
import { SECRET_PROPERTIES } from "../../src/contract/resources/secrets";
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

/** The arguments of a resource, with their descriptions for editors. */
export type DescribedArgs<
  T extends ResourceType,
  Optional extends keyof ResourceInputs<T> = never,
> = ResourceArgs<ResourceInputs<T>, Optional> & InputDescriptions[T];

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

type AsOutputs<Values> = { readonly [K in keyof Required<Values>]: pulumi.Output<Values[K]> };

/** The outputs of a resource. Each input is an output too, unless an output has its name. */
export type ResourceProperties<T extends ResourceType> = AsOutputs<ResourceOutputs<T>> &
  Readonly<OutputDescriptions[T]> &
  Omit<AsOutputs<ResourceInputs<T>> & Readonly<InputDescriptions[T]>, keyof ResourceOutputs<T>>;

/** A subclass states its arguments: `extends resourceClass("Volume")<VolumeArgs>`. */
export type ResourceClass<T extends ResourceType> = typeof CustomResourceBase &
  (new <Args extends object>(
    name: string,
    args: Args,
    opts?: pulumi.CustomResourceOptions,
  ) => CustomResourceBase & ResourceProperties<T>);

type Secrets = Partial<Record<"secretInputs" | "secretOutputs", readonly string[]>>;
const secrets: Partial<Record<ResourceType, Secrets>> = SECRET_PROPERTIES;

let hasAllOutputs = true;

/**
 * Makes resources that have only the outputs that our components read. Each output costs time in
 * each pass, so this is for a Site that no user's code gets.
 */
export function withOnlyOwnOutputs<T>(construct: () => T): T {
  hasAllOutputs = false;
  try {
    return construct();
  } finally {
    hasAllOutputs = true;
  }
}

/** The base class of a resource. `ownOutputs`: those that our components read. */
export function resourceClass<T extends ResourceType>(
  type: T,
  ...ownOutputs: (keyof ResourceOutputs<T> & string)[]
): ResourceClass<T>;
export function resourceClass(type: ResourceType, ...ownOutputs: string[]): object {
  const { secretInputs = [], secretOutputs } = secrets[type] ?? {};
  const marked = ([key, value]: [string, unknown]): [string, unknown] =>
    secretInputs.includes(key) && value !== undefined ? [key, pulumi.secret(value)] : [key, value];
  const allOutputs = PROPERTY_NAMES[type] ?? ownOutputs;
  const secret = secretOutputs && { additionalSecretOutputs: [...secretOutputs] };
  return class extends CustomResourceBase {
    constructor(name: string, args: object, opts?: pulumi.CustomResourceOptions) {
      // The SDK makes an output for each property that it gets.
      const outputs = hasAllOutputs ? allOutputs : ownOutputs;
      const unset = outputs.map((key): [string, unknown] => [key, undefined]);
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
