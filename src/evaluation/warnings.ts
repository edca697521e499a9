/** The warnings of an evaluation that succeeded. Pure. */
import { stripVTControlCharacters } from "node:util";
import { z } from "zod";
import type { FlakeOutput } from "./output";

/** Warnings of Nix code: `builtins.warn`, `lib.warn`, `builtins.trace`. Not Nix's own warnings. */
const START = /^(?:trace: |(?=evaluation warning: ))(?:(?:evaluation )?warning: )?(.*)$/;
/** Other messages of Nix. They end a message of several lines. */
const OTHER = new RegExp(
  "^(?:warning: |error|building |copying |fetching |unpacking |downloading |evaluating " +
    "|querying |using |these |this |waiting |\\s+/nix/store/)",
);

/** Extracts the warnings and traces of Nix code from Nix's messages, each once, for the user. */
export function parseNixWarnings(stderr: string): string[] {
  const found: string[] = [];
  let isOpen = false;
  for (const line of stripVTControlCharacters(stderr).split(/\r?\n/)) {
    const start = START.exec(line)?.[1];
    if (start !== undefined) found.push(start);
    else if (isOpen && !OTHER.test(line)) found.push(`${found.pop() ?? ""}\n${line}`);
    isOpen = start !== undefined || (isOpen && !OTHER.test(line));
  }
  return [...new Set(found.map((text) => text.trim()))].filter((text) => text !== "");
}

/**
 * Merges equal warnings into one text that names their systems: `kw1, kw2: TEXT`. Nix also prints
 * NixOS's `warnings` without a name, and the user should see each only once.
 */
export function mergeNixWarnings({ machines, hypervisors, warnings }: FlakeOutput): string[] {
  const all = new Map<string, { text: string; names: string[] }>();
  const add = (text: string, names: string[]): void => {
    const known = all.get(keyOf(text));
    if (known === undefined) all.set(keyOf(text), { text: text.trim(), names });
    else known.names = [...new Set([...known.names, ...names])];
  };
  for (const [name, machine] of [...Object.entries(hypervisors), ...Object.entries(machines)]) {
    for (const text of machine.warnings) add(text, [name]);
  }
  for (const text of warnings) add(text, []);
  return [...all.values()].map(({ text, names }) =>
    names.length === 0 ? text : `${names.join(", ")}: ${text}`,
  );
}

const withWarnings = z.object({ warnings: z.array(z.string()) });

/**
 * Selects the printed warnings that may apply to later systems too, because Nix warns only once for
 * a shared value. These are all but the system's own NixOS `warnings`.
 */
export function sharedNixWarnings(system: { value: unknown; warnings: string[] }): string[] {
  const own = withWarnings.safeParse(system.value).data?.warnings.map(keyOf) ?? [];
  return system.warnings.filter((text) => !own.includes(keyOf(text)));
}

/** A warning without its layout, for comparisons. Nix indents the lines of a long message. */
function keyOf(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}

const json = z.string().transform((text): unknown => JSON.parse(text));
const configuration = json.pipe(z.record(z.string(), z.string()));
const secretKeys = json.pipe(z.array(z.string()));
/** A line of a key, or a password. Shorter texts could be part of any text. */
const MIN_SECRET_LENGTH = 6;

/** Replaces each line of the stack's secrets, which a warning has if the flake contains it. */
export function redactWarnings(warnings: string[], environment = process.env): string[] {
  const values = configuration.safeParse(environment["PULUMI_CONFIG"]).data ?? {};
  const keys = secretKeys.safeParse(environment["PULUMI_CONFIG_SECRET_KEYS"]).data ?? [];
  const secrets = keys
    .flatMap((key) => (values[key] ?? "").split("\n"))
    .map((line) => line.trim())
    .filter((line) => line.length >= MIN_SECRET_LENGTH);
  const redact = (text: string, secret: string): string => text.replaceAll(secret, "[secret]");
  return warnings.map((text) => secrets.reduce(redact, text));
}
