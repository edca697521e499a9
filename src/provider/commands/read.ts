/** Reads one resource as a refresh does, and compares it with its recorded inputs. */
import type { WireMap } from "../../base/wire";
import type { Context } from "../lifecycle/resource";
import { RESOURCES_BY_TOKEN } from "../resources";
import type { ResourceInState } from "./recorded";

export interface ResourceAsRead {
  observed: WireMap;
  /** The properties that have drifted, sorted. */
  paths: string[];
}

/** Undefined if the resource is gone. Throws if it cannot be read. */
export async function readResource(
  context: Context,
  { type, id, inputs, outputs }: ResourceInState,
): Promise<ResourceAsRead | undefined> {
  const handler = RESOURCES_BY_TOKEN.get(type);
  if (handler === undefined) throw new Error(`unknown type ${type}`);
  const found = await handler.read(context, id, inputs, outputs);
  if (found === undefined) return undefined;
  const observed = found.properties;
  return { observed, paths: [...handler.diff(observed, inputs, inputs, []).keys()].sort() };
}
