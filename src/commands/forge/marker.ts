/**
 * The hidden first line of a comment. It names the stack and the plan. If there is a key, a
 * signature proves who has written it. Pure.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { z } from "zod";
import { fromJson } from "../../contract/json";

const START = "<!-- pulumi-microvm ";
const END = " -->";

const facts = z.object({
  version: z.literal(1),
  /** What the comment or issue is about. */
  kind: z.enum(["preview", "drift", "copy"]),
  stack: z.string(),
  commit: z.string(),
  /** Empty if the plan is incomplete and cannot be reviewed. */
  hash: z.string(),
  /** Empty if there are no changes, or too many for a comment. */
  entries: z.record(z.string(), z.string()),
});
export type CommentMarkerFields = Omit<z.infer<typeof facts>, "version">;
const schema = facts.extend({ signature: z.string() });

/** More entries do not fit a comment. */
const MAX_ENTRIES = 500;

/**
 * Writes the marker as an HTML comment. If there are too many entries, it leaves out all, because
 * some of them would look like the whole plan.
 */
export function formatCommentMarker(of: CommentMarkerFields, key: string | undefined): string {
  const entries = Object.keys(of.entries).length > MAX_ENTRIES ? {} : of.entries;
  const body = { version: 1 as const, ...of, entries };
  const text = JSON.stringify({ ...body, signature: signatureOf(body, key) });
  // Escapes all characters that could end the HTML comment. JSON has them only in strings.
  const safe = text.replace(/[<>&-]/g, (one) => `\\u${hex(one)}`);
  return `${START}${safe}${END}`;
}

const hex = (character: string): string => character.charCodeAt(0).toString(16).padStart(4, "0");

export interface CommentMarker extends CommentMarkerFields {
  /** Whether the comment was signed with this key. Always true if there is no key. */
  isSigned: boolean;
}

/** The marker in the first line of a text. Undefined if there is none that this version knows. */
export function readMarker(text: string, key: string | undefined): CommentMarker | undefined {
  const [line = ""] = text.split(/\r?\n/, 1);
  if (!line.startsWith(START) || !line.endsWith(END)) return undefined;
  const parsed = fromJson(schema, line.slice(START.length, -END.length));
  if (parsed === undefined) return undefined;
  const { kind, stack, commit, hash, entries, signature } = parsed;
  const isSigned = key === undefined || isEqual(signature, signatureOf(parsed, key));
  return { kind, stack, commit, hash, entries, isSigned };
}

function signatureOf(body: z.infer<typeof facts>, key: string | undefined): string {
  if (key === undefined) return "";
  const { version, kind, stack, commit, hash, entries } = body;
  const sorted = Object.entries(entries).sort(([a], [b]) => (a < b ? -1 : 1));
  const text = JSON.stringify([version, kind, stack, commit, hash, sorted]);
  return createHmac("sha256", key).update(text).digest("hex");
}

function isEqual(a: string, b: string): boolean {
  return a.length === b.length && timingSafeEqual(Buffer.from(a), Buffer.from(b));
}
