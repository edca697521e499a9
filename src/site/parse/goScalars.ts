/**
 * Scalars of YAML as the Go libraries of Kubernetes, Helm and Flux read them: go.yaml.in/yaml/v2,
 * which follows YAML 1.1. Pure.
 */
import { Scalar } from "yaml";

type Value = null | boolean | number | string;

export function readGoYamlScalar({ value, type, tag, source }: Scalar): Value {
  const text = typeof value === "string" ? value : (source ?? "");
  if (tag === "tag:yaml.org,2002:str" || tag === "!") return text;
  if (tag === "tag:yaml.org,2002:binary") return Buffer.from(text, "base64").toString();
  return type === undefined || type === Scalar.PLAIN || tag !== undefined ? goScalar(text) : text;
}

const WORDS = new Map<string, Value>([
  ...["y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"].map(
    (word): [string, Value] => [word, true],
  ),
  ...["n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"].map(
    (word): [string, Value] => [word, false],
  ),
  ...["", "~", "null", "Null", "NULL"].map((word): [string, Value] => [word, null]),
]);

const FLOAT = /^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/;
const INTEGER = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)$/;

/** The value of a plain scalar. Timestamps stay text. */
export function goScalar(text: string): Value {
  const word = WORDS.get(text);
  if (word !== undefined) return word;
  if (!/^[-+.0-9]/.test(text)) return text;
  const plain = text.startsWith(".") ? text : text.replaceAll("_", "");
  const [, sign = "", digits] = INTEGER.exec(plain) ?? [];
  if (digits !== undefined) return integer(digits) * (sign === "-" ? -1 : 1);
  return FLOAT.test(plain) ? Number(plain) : text;
}

/** `0777` is octal, as in YAML 1.1. */
function integer(digits: string): number {
  return Number(/^0[0-7]+$/.test(digits) ? `0o${digits.slice(1)}` : digits);
}
