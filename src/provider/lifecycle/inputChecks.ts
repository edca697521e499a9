/** Checks a resource's inputs: their shape, and changes of immutable ones. Pure. */
import { z } from "zod";
import type { CheckedInputs, ImmutableRemedy, InputFault, ResourceDefinition } from "./resource";
import { containsUnknown, equal, copySecrecy, revealSecrets, toWireValue } from "../../base/wire";
import type { WireMap } from "../../base/wire";

/** Checks each property by itself, so that an unknown property hides no fault of another. */
export function checkInputSchema(schema: z.ZodObject, news: WireMap): CheckedInputs {
  const faults: InputFault[] = [];
  const inputs: WireMap = {};
  const plain = revealSecrets(news);
  const fields = new Map(Object.entries(schema.shape));
  for (const key of Object.keys(news)) {
    if (!fields.has(key) && key !== "__defaults") {
      faults.push({ property: key, reason: "is not a property of this resource" });
    }
  }
  for (const [key, field] of fields) {
    const value = news[key];
    if (containsUnknown(value)) {
      if (value !== undefined) inputs[key] = value;
      continue;
    }
    const parsed = z.safeParse(field, plain[key]);
    if (parsed.success) {
      if (parsed.data !== undefined) inputs[key] = copySecrecy(toWireValue(parsed.data), value);
    } else {
      // Zod's messages name types and patterns, never the value.
      for (const issue of parsed.error.issues) {
        const property = [key, ...issue.path.map(String)].join(".");
        faults.push({ property, reason: issue.message });
      }
    }
  }
  return { inputs, faults };
}

/** Finds the immutable inputs that have changed. A default equals the same explicit value. */
export function checkImmutableInputs<I extends object>(
  { immutable, isRenamed }: Pick<ResourceDefinition<I, object>, "immutable" | "isRenamed">,
  inputs: WireMap,
  olds: WireMap | undefined,
): InputFault[] {
  if (olds === undefined) return [];
  const remedies: Readonly<Record<string, ImmutableRemedy | undefined>> = immutable;
  return Object.entries(remedies).flatMap(([property, remedy = ""]) => {
    if (!isMoved(olds, inputs, [property]) || containsUnknown(inputs[property])) return [];
    if (isRenamed?.(property, revealSecrets(inputs), revealSecrets(olds)) === true) return [];
    const recorded = olds[property];
    const name = typeof recorded === "string" ? recorded : "NAME";
    const text = typeof remedy === "string" ? remedy : remedy(name);
    return [{ property, reason: `cannot be changed. ${text}`.trim() }];
  });
}

/** Do both maps have one of these properties with different values? */
export function isMoved(olds: WireMap, news: WireMap, properties: readonly string[]): boolean {
  return properties.some((property) => {
    const was = olds[property];
    const is = news[property];
    return was !== undefined && is !== undefined && !equal(was, is);
  });
}
