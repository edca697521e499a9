/** Before an update, the plugin gives its own manager the fields that kubectl has set. Pure. */
import { z } from "zod";
import type { RevealedMap } from "../../../../src/base/wire";
import { isJsonMap, helmMerge } from "../../../../src/contract/json";
import type { JsonMap } from "../../../../src/contract/json";

const entry = z.object({
  manager: z.string(),
  operation: z.string(),
  apiVersion: z.string(),
  subresource: z.string().default(""),
  fieldsType: z.string(),
  fieldsV1: z.custom<JsonMap>(isJsonMap),
});
type Entry = z.infer<typeof entry>;
const managed = z.object({ metadata: z.object({ managedFields: z.array(entry).default([]) }) });

/** The patch that moves those fields to `manager`. Undefined if there are none. */
export function takeoverPatch(live: RevealedMap, manager: string): object | undefined {
  const entries = managed.parse(live).metadata.managedFields;
  const first = entries.find(isTakenOver);
  if (first === undefined) return undefined;
  const joined = entries.filter((one) => isTakenOver(one) || one.manager === manager);
  const fieldsV1 = joined.map((one) => one.fieldsV1).reduce((all, one) => helmMerge(all, one));
  const ours = { ...first, manager, operation: "Apply", fieldsV1 };
  const others = entries.filter((one) => !joined.includes(one));
  return { metadata: { managedFields: [...others, ours] } };
}

function isTakenOver({ manager, operation, subresource }: Entry): boolean {
  if (subresource !== "") return false;
  const isClientSide = /^(before-first-apply|pulumi-(resource-)?kubernetes)/.test(manager);
  return manager.startsWith("kubectl") || (isClientSide && operation === "Update");
}
