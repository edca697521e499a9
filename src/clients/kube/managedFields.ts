/**
 * Reads which manager has set which fields of an object. Pure.
 *
 * Example: we apply `data.first` of a Secret, and somebody adds `data.second` with `kubectl edit`.
 * Before its next update, the plugin `kubernetes` gives all fields of kubectl to our manager. Its
 * apply then removes `data.second`, because that manager no longer states it. `manualFields` finds
 * `{ "f:data": { "f:second": {} } }`. With KEEPER as a second manager of that field, it stays.
 */
import { z } from "zod";
import { isJsonMap, helmMerge } from "../../contract/json";
import type { Json, JsonMap } from "../../contract/json";

/** Owns what people have added to our objects. */
export const KEPT_MANAGER = "pulumi-microvm-kept";

/** The managers whose fields the plugin takes over. */
const TAKEN_OVER = /^(kubectl|before-first-apply|pulumi-(resource-)?kubernetes)/;

/** `kubectl apply` repeats the object here, with the values of a Secret. It need not stay. */
const LAST_APPLIED = {
  metadata: { annotations: { "kubectl.kubernetes.io/last-applied-configuration": "" } },
};

const entry = z.object({
  manager: z.string().default(""),
  subresource: z.string().optional(),
  fieldsV1: z.custom<JsonMap>(isJsonMap).default({}),
});
const managed = z.object({ metadata: z.object({ managedFields: z.array(entry).default([]) }) });

/** The fields of the selected managers, in the format FieldsV1. Undefined if there are none. */
function fieldsOf(live: unknown, isSelected: (manager: string) => boolean): JsonMap | undefined {
  const sets = managed
    .parse(live)
    .metadata.managedFields.filter((one) => isSelected(one.manager) && !one.subresource)
    .map((one) => one.fieldsV1);
  return sets.length === 0 ? undefined : sets.reduce((all, one) => helmMerge(all, one));
}

/** The fields that none of the `stated` values has. */
function unstated(fields: JsonMap, stated: readonly (Json | undefined)[]): JsonMap {
  const rest: JsonMap = {};
  for (const [key, children] of Object.entries(fields)) {
    // The dot stands for the map itself, which is stated.
    if (key === "." || !isJsonMap(children)) continue;
    const name = key.replace(/^f:/, "");
    const values = stated.flatMap((one) =>
      isJsonMap(one) && Object.hasOwn(one, name) ? [one[name]] : [],
    );
    const left = values.length === 0 ? children : unstated(children, values);
    if (values.length === 0 || Object.keys(left).length > 0) rest[key] = left;
  }
  return rest;
}

/**
 * The fields that people have set, and that no version in `ours` states. Undefined if no person has
 * touched the object.
 */
export function manualFields(live: unknown, ours: readonly JsonMap[]): JsonMap | undefined {
  const fields = fieldsOf(live, (manager) => TAKEN_OVER.test(manager) || manager === KEPT_MANAGER);
  return fields && unstated(fields, [...ours, LAST_APPLIED]);
}

/** Whether `manager` owns a field that `wanted` lacks, which its next apply would give up. */
export function ownsUnwantedFields(live: unknown, manager: string, wanted: JsonMap): boolean {
  const fields = fieldsOf(live, (name) => name === manager) ?? {};
  return Object.keys(unstated(fields, [wanted])).length > 0;
}
