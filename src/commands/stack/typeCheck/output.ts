/**
 * Reads what `tsc` prints for compiler.ts:
 *
 *     site/stacks/prod.ts(4,71): error TS2339: Property 'db' does not exist on type ...
 *       An indented line explains the one above it.
 *     /site/shared.ts
 *     /site/stacks/prod.ts
 */
import { resolve } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../../../base/files";
import type { Finished } from "../../../base/process";

export const siteTypeError = z.object({
  file: z.string(),
  position: z.object({ line: z.number(), column: z.number() }),
  /** The number after `TS`. */
  code: z.number(),
  lines: z.array(z.string()),
});
export type SiteTypeError = z.infer<typeof siteTypeError>;

const ERROR = /^(.+?)\((\d+),(\d+)\): error TS(\d+): ([^]*)/;

/** Throws if the compiler has not checked the site, as after an error in its settings. */
export function parseCompilerOutput({ code, signal, stdout, stderr }: Finished): {
  errors: SiteTypeError[];
  files: string[];
} {
  const entries = stdout.trimEnd().split(/\n(?! )/);
  const ofSettings = entries.find((one) => /^([^:]*\.json\(\d+,\d+\): )?error TS/.test(one));
  if (ofSettings !== undefined) {
    throw new Error(`tsc refuses its settings: ${ofSettings.replace(/^.*?error /, "")}`);
  }
  const errors = entries.flatMap(parseError);
  const files = entries.filter((entry) => entry.startsWith("/") && !ERROR.test(entry));
  if (signal === null && files.length > 0 && (code === 0 || errors.length > 0)) {
    return { errors, files };
  }
  const [cause = signal ?? `exit code ${code}`] = /^\w*Error\b.*/m.exec(stderr) ?? [];
  throw new Error(`tsc has failed: ${cause}`);
}

function parseError(entry: string): SiteTypeError[] {
  const [, file, line, column, code, text = ""] = ERROR.exec(entry) ?? [];
  if (file === undefined) return [];
  const position = { line: Number(line), column: Number(column) };
  return [{ file: resolve("/", file), position, code: Number(code), lines: text.split(/\n +/) }];
}

const NO_SUCH_PROPERTY = /^Property '.*' does not exist on type /;
/** `a.b`, the same with a suggestion or a static member, and `a["b"]`. */
const ACCESS_CODES = [2339, 2551, 2576, 7053];
/** From the place of an error after a dot: `b = 1`. */
const MEMBER_ASSIGNMENT = /^[\w$]+\s*=(?![=>])/;
/** From any other place: `a["b"] = 1`, `a["b"]["c"] = 1` or `"b"] = 1`. */
const ELEMENT_ASSIGNMENT = /^[^\]=;}]*\](\[[^\]]*\])*\s*=(?![=>])/;

/** Such a read gives `undefined`, which drops a key of the site. An assignment does no harm. */
export function readsMissingProperty({ file, position, code, lines }: SiteTypeError): boolean {
  if (!ACCESS_CODES.includes(code) || !lines.some((one) => NO_SUCH_PROPERTY.test(one)))
    return false;
  const source = tryReadFile(file)?.split("\n")[position.line - 1] ?? "";
  const start = position.column - 1;
  const assignment = source[start - 1] === "." ? MEMBER_ASSIGNMENT : ELEMENT_ASSIGNMENT;
  return !assignment.test(source.slice(start));
}
