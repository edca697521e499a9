/** The scalars of a site file, in zod. Each rule carries its issue as data. */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { normalizeSshAddress, normalizeMac, validateSshAddress } from "./addresses";
import { spelled } from "./spelling";
import { HOST_KEY_TYPES, OPERATOR_KEY_TYPES } from "./sshKeys";
import { normalizeHostKey, cleanKey, validateSshKey, validateSingleSshKey } from "./sshKeys";
import { DURATION_PATTERN, SIZE_PATTERN } from "./units";
import { normalizeDuration, normalizeSize, validateDuration, validateSize } from "./units";

/** What a rule of this file says, in the `params` of zod's custom issue. */
export const valueFaultSchema = z.object({ what: z.string(), remedy: z.string() });

/** A test with one message, or a function that returns the fault of a text. */
type Rule =
  | (FaultAndRemedy & { test: (text: string) => boolean })
  | ((text: string) => FaultAndRemedy | undefined);

/** Text that must pass all rules. The first rule that fails becomes the issue. */
export function validatedString(...rules: Rule[]) {
  return z.string().superRefine((value, context) => {
    for (const rule of rules) {
      const fault = typeof rule === "function" ? rule(value) : rule.test(value) ? undefined : rule;
      if (fault === undefined) continue;
      context.addIssue({ code: "custom", params: { what: fault.what, remedy: fault.remedy } });
      return;
    }
  });
}

/** Text that must match a pattern. The pattern is also part of the JSON schema for editors. */
export function patternString(pattern: RegExp, what: string, remedy: string, ...more: Rule[]) {
  const rule = { test: (value: string) => pattern.test(value), what, remedy };
  return validatedString(rule, ...more).meta({ pattern: pattern.source });
}

export const MAX_NAME_LENGTH = 63;

export const nameSchema = patternString(
  /^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/,
  "is not a valid name",
  "use a-z, 0-9 and '-', at most 63 characters, starting with a letter",
);

export const sizeSchema = spelled(validatedString(validateSize), {
  clean: normalizeSize,
  pattern: /^\s*[0-9.]+ ?([KMGTPkmgtp][iI][bB]?|[bB])\s*$/,
}).meta({ pattern: SIZE_PATTERN.source, description: "A size: 512MiB, 20GiB, 1TiB." });

export const durationSchema = spelled(validatedString(validateDuration), {
  clean: normalizeDuration,
  pattern: /^\s*([0-9.]+ ?[A-Za-z]+\s*)+$/,
}).meta({ pattern: DURATION_PATTERN.source, description: "A duration: 90s, 5m, 2h." });

export const macSchema = spelled(
  patternString(
    /^[0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}$/,
    "is not a MAC address",
    "write six bytes: 02:00:00:00:00:21",
    {
      test: (value) => (Number.parseInt(value.slice(0, 2), 16) & 1) === 0,
      what: "is a multicast address",
      remedy: "make the second digit even: 02:...",
    },
    {
      test: (value) => /[^0:]/.test(value),
      what: "is all zeros, which no network card can have",
      remedy: "write another one: 02:00:00:00:00:21",
    },
  ),
  { clean: normalizeMac, pattern: /^\s*((link\/)?ether\s|[0-9a-fA-F:.-]{11,17}\s*$)/ },
);

/** Kubernetes also counts processors in thousandths: 2000m. */
export const vcpuCountSchema = spelled(z.int().min(1).max(512), {
  clean: (value) => value.replace(/^(\d+)000m$/, "$1"),
  pattern: /^\s*[0-9]+(000m)?\s*$/,
  explain: (value) => {
    const match = typeof value === "string" ? /^(?:(\d+) [a-z]{3,}|\D*)$/i.exec(value) : null;
    if (match === null) return undefined;
    return { what: "must be a number", remedy: `write digits only: ${match[1] ?? 2}` };
  },
});

const PATH_PATTERN = /^\/[A-Za-z0-9._/@+-]*$/;
function pathText(...more: Rule[]) {
  return patternString(
    PATH_PATTERN,
    "is not a plain absolute path",
    "start with '/', and use A-Z a-z 0-9 . _ / @ + -",
    {
      test: (value) => !value.split("/").includes(".."),
      what: "contains '..'",
      remedy: "write the path without '..'",
    },
    {
      test: (value) => value === "/" || !/\/(\.?\/|\.?$)/.test(value),
      what: "has empty or '.' parts",
      remedy: "write each '/' once, and none at the end",
    },
    ...more,
  );
}
export const pathSchema = spelled(pathText(), {
  // A shell completes a directory with a slash.
  clean: (value) => value.replace(/(?<=[^/])\/$/, ""),
  pattern: /^\s*\/[A-Za-z0-9._/@+-]*\s*$/,
});

/** The JSON schema can have only one pattern, so this one covers both rules. */
export const imagePathSchema = pathText({
  test: (value) => /\.(img|raw)$/.test(value),
  what: "does not end in .img or .raw",
  remedy: "name the image file",
}).meta({ pattern: "^\\/[A-Za-z0-9._/@+-]*\\.(img|raw)$" });

export const fsLabelSchema = patternString(
  /^[A-Za-z0-9._-]{1,16}$/,
  "is not a label",
  "use 1 to 16 letters, digits, '.', '_' or '-'",
);

const printable: Rule = {
  test: (value) => !/\p{Cc}/u.test(value),
  what: "contains control characters",
  remedy: "write it on one line, without them",
};
export const line = validatedString(printable);

export const flakeRefSchema = validatedString(
  printable,
  {
    test: (value) => value !== "",
    what: "is empty",
    remedy: "write a flake reference: path:../cluster",
  },
  {
    test: (value) => !/\p{Cs}/u.test(value),
    what: "is not valid Unicode",
    remedy: "correct its escapes",
  },
);

const keyOf = (types: readonly string[]) =>
  validatedString(validateSingleSshKey, (value) => validateSshKey(value, types), printable);

export const hostKeySchema = spelled(keyOf(HOST_KEY_TYPES), { clean: normalizeHostKey });
/** A list of keys may be written as in authorized_keys. */
export const operatorKey = spelled(keyOf(OPERATOR_KEY_TYPES), { clean: cleanKey, separator: /\n/ });

export const nicNameSchema = spelled(
  patternString(
    /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}$/,
    "is not the name of a network interface",
    "use at most 15 of A-Z a-z 0-9 _ . -",
  ),
  {
    // `ip link` prints a VLAN with its parent: `eno1.10@eno1:`.
    clean: (value) => value.replace(/^([\w.-]+)(@[\w.-]+)?:?$/, "$1"),
    pattern: /^\s*[A-Za-z0-9_.-]{1,15}(@[A-Za-z0-9_.-]+)?:?\s*$/,
    explain: (value) => {
      const line = typeof value === "string" ? value : "";
      const [, card] = /^\d+: ([\w.-]{1,15})(?:@[\w.-]+)?:? [^\n]*$/.exec(line) ?? [];
      if (card !== undefined) return { what: "has more than the name", remedy: `write ${card}` };
      if (!Array.isArray(value) || value.length < 2) return undefined;
      const remedy = "write one name. For several cards, name a bond of the key bonds";
      return { what: "must be one value, not a list", remedy };
    },
  },
);
export const userNameSchema = patternString(
  /^[A-Za-z_][A-Za-z0-9_.-]{0,31}$/,
  "is not a user name",
  "use letters, digits, '_', '.' and '-'",
);
export const sshAddressSchema = spelled(validatedString(validateSshAddress), {
  clean: normalizeSshAddress,
  // Without quotes, YAML reads [2001:db8::11] as a list.
  structure: z.tuple([z.ipv6()]).transform(([one]) => one),
});
export const portSchema = z.int().min(1).max(65535);

const DNS_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const MAX_DNS_NAME = 253;

export function isDnsName(value: string): boolean {
  return value.length <= MAX_DNS_NAME && value.split(".").every((part) => DNS_LABEL.test(part));
}
