/**
 * The typed view of our resources, in a state and in the steps of a plan. The types come from the
 * schemas in contract/resources, so a misspelled type or property does not compile.
 *
 *   for (const { inputs } of selectResources(state.resources, "Volume")) inputs.sizeMiB;
 *
 * A property is undefined if it is absent, secret or unknown, or if its schema rejects it. So an
 * old or interrupted state still opens, and each caller decides what such a gap means.
 */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { PULUMI_PACKAGE_NAME } from "../../contract/names";
import type { ResourceInputs, ResourceOutputs, ResourceType } from "../../contract/resources";
import { RESOURCE_DECLARATIONS } from "../../contract/resources/declarations";

/** zod gives a schema without properties an index signature. */
type Names<Properties> = string extends keyof Properties ? never : keyof Properties;

export type ResourceProperty<T extends ResourceType = ResourceType> = T extends ResourceType
  ? Names<ResourceInputs<T>> | Names<ResourceOutputs<T>>
  : never;

/** The inputs or outputs of any resource, as Pulumi has them. */
export type RawProperties<Value> = { [Name in ResourceProperty]?: Value };

interface RawResource {
  inputs?: object | undefined;
  outputs?: object | undefined;
}

export interface ResourceView<T extends ResourceType> {
  inputs: Partial<ResourceInputs<T>>;
  /** The provider repeats each input that is no output. */
  outputs: Partial<Omit<ResourceInputs<T>, Names<ResourceOutputs<T>>> & ResourceOutputs<T>>;
}

/** A state has the token beside the URN. */
type Named = { urn: string } | { type: string };

export const OWN_TOKEN_PREFIX = `${PULUMI_PACKAGE_NAME}:index:`;

export const resourceToken = (type: ResourceType): string => OWN_TOKEN_PREFIX + type;

const isKnownType = (name: string): name is ResourceType =>
  Object.hasOwn(RESOURCE_DECLARATIONS, name);

/** Undefined for a resource of another package. */
export function ownResourceType(resource: Named): ResourceType | undefined {
  const token = "type" in resource ? resource.type : parseUrn(resource.urn).type;
  const name = token.startsWith(OWN_TOKEN_PREFIX) ? token.slice(OWN_TOKEN_PREFIX.length) : "";
  return isKnownType(name) ? name : undefined;
}

export function isResource(resource: Named, ...types: readonly ResourceType[]): boolean {
  const type = ownResourceType(resource);
  return type !== undefined && types.includes(type);
}

export function viewResource<T extends ResourceType>(
  type: T,
  resource: RawResource | undefined,
): ResourceView<T> {
  const { inputs, outputs } = RESOURCE_DECLARATIONS[type];
  return {
    inputs: readProperties(inputs.shape, resource?.inputs),
    outputs: readProperties({ ...inputs.shape, ...outputs.shape }, resource?.outputs),
  };
}

/** The resources of one type. `resource` is each one as it was passed. */
export function selectResources<T extends ResourceType, R extends Named & RawResource>(
  resources: readonly R[],
  type: T,
): (ResourceView<T> & { resource: R })[] {
  return resources
    .filter((resource) => isResource(resource, type))
    .map((resource) => ({ ...viewResource(type, resource), resource }));
}

function readProperties<P>(schemas: Record<string, z.ZodType>, raw: object = {}): Partial<P> {
  const valid = Object.entries(raw).flatMap(([name, value]) => {
    const parsed = schemas[name]?.safeParse(value);
    return parsed?.success ? [[name, parsed.data] as const] : [];
  });
  return z.custom<Partial<P>>().parse(Object.fromEntries(valid));
}
