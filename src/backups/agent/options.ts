/** Reads the options of restic that the annotation of a PVC gives. Pure. */
import { parseArgs } from "node:util";
import { z } from "zod";
import { BACKUP_OPTIONS_ANNOTATION } from "../contract/backups";
import { errorText } from "../../contract/errors";
import { fromJson } from "../../contract/json";

const many = { type: "string", multiple: true } as const;

/** restic runs as root, with the keys. So an app can only leave out files of its own. */
const ALLOWED = {
  exclude: { ...many, short: "e" },
  iexclude: many,
  "exclude-if-present": many,
  "exclude-larger-than": many,
  "exclude-caches": { type: "boolean" },
} as const;

export interface ExcludeOptions {
  words: string[];
  /** Present if the annotation is not valid. The backup then leaves out nothing. */
  fault?: string;
}

export function readExcludeOptions(annotations: Readonly<Record<string, string>>): ExcludeOptions {
  const args = fromJson(z.array(z.string()), annotations[BACKUP_OPTIONS_ANNOTATION] ?? "[]");
  const invalid = (why: string): ExcludeOptions => ({
    words: [],
    fault: `its annotation ${BACKUP_OPTIONS_ANNOTATION} ${why}`,
  });
  if (args === undefined) return invalid("is not a list of texts in JSON");
  try {
    const { tokens } = parseArgs({ args, options: ALLOWED, tokens: true });
    const words = tokens
      .filter((token) => token.kind === "option")
      .map(({ name, value }) => (value === undefined ? `--${name}` : `--${name}=${value}`));
    // A view has no content for restic to compare.
    const hasHeader = words.some((word) => /^--exclude-if-present=.*:/.test(word));
    return hasHeader ? invalid("has --exclude-if-present with a header") : { words };
  } catch (error) {
    const allowed = Object.keys(ALLOWED).map((name) => `--${name}`);
    return invalid(`takes only ${allowed.join(", ")}: ${errorText(error).replace(/\. .*/s, "")}`);
  }
}
