/** Labels and taints of a Kubernetes node, with Kubernetes' own syntax. Pure. */
import { z } from "zod";
import { isDnsName, validatedString } from "../parse/scalars";
import { spelled } from "../parse/spelling";

const TAINT_EFFECTS = ["NoSchedule", "PreferNoSchedule", "NoExecute"] as const;

export interface Taint {
  key: string;
  /** Empty if the taint has none. */
  value: string;
  effect: (typeof TAINT_EFFECTS)[number];
}

const QUALIFIED_NAME = /^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$/;

/** NAME or PREFIX/NAME: apimachinery's IsQualifiedName. */
function isLabelKey(value: string): boolean {
  const [name = "", prefix, ...rest] = value.split("/").reverse();
  if (rest.length > 0 || !QUALIFIED_NAME.test(name)) return false;
  return prefix === undefined || isDnsName(prefix);
}

/** apimachinery's IsValidLabelValue. */
const isLabelValue = (value: string): boolean => value === "" || QUALIFIED_NAME.test(value);

export const labelKeySchema = validatedString({
  test: isLabelKey,
  what: "is not a label key",
  remedy: "write NAME or PREFIX/NAME, NAME with at most 63 of A-Z a-z 0-9 - _ .: example.org/disk",
});

export const labelValueSchema = validatedString({
  test: isLabelValue,
  what: "is not a label value",
  remedy: "use at most 63 of A-Z a-z 0-9 - _ ., with a letter or digit at both ends",
});

/** `KEY=VALUE:EFFECT` or `KEY:EFFECT`, as kubectl writes it. Undefined if it is none. */
export function parseSiteTaint(value: string): Taint | undefined {
  const colon = value.lastIndexOf(":");
  const effect = TAINT_EFFECTS.find((one) => one === value.slice(colon + 1));
  const [key = "", content = "", ...rest] = value.slice(0, Math.max(0, colon)).split("=");
  if (effect === undefined || rest.length > 0) return undefined;
  return isLabelKey(key) && isLabelValue(content) ? { key, value: content, effect } : undefined;
}

/** As in the `spec.taints` of a node. */
const taintMap = z
  .strictObject({ key: z.string(), value: z.string().nullish(), effect: z.string() })
  .transform(({ key, value, effect }) => `${key}=${value ?? ""}:${effect}`);

/** A list of taints may be written as in the kubelet's --register-with-taints. */
export const siteTaintSchema = spelled(
  validatedString({
    test: (value) => parseSiteTaint(value) !== undefined,
    what: "is not a taint",
    remedy: `write KEY=VALUE:EFFECT with ${TAINT_EFFECTS.join(", ")}: dedicated=gpu:NoSchedule`,
  }),
  {
    structure: taintMap,
    remedy: "write KEY=VALUE:EFFECT, or a map with key, value and effect",
    separator: /[\s,]+/,
  },
);
