/** Ownership records: which stack created an object on a host. Pure. Scripts write the files. */
import { DOCS } from "../contract/manual";
import { sha256 } from "./hash";
import { parseUrn, urnStackPrefix, renameUrn, urnWithoutParents } from "./urn";
import { ProviderError } from "./errors";
import { RECORD_VERSION, parseRecord } from "./record";

/**
 * A record as JSON on one line. `digest` covers every field except itself and those that its script
 * adds (`phase`, and `bytes` of a volume), so that manual edits are detected.
 */
export function makeOwnershipRecord(
  urn: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  const body = { version: RECORD_VERSION, urn, ...fields };
  return JSON.stringify({ ...body, digest: digestOf(body) });
}

const BY_SCRIPTS = ["digest", "phase", "bytes"];

/** The record up to the phase, which its script adds: `{...,"phase":"`. */
export function ownershipRecordPrefix(
  urn: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  return `${makeOwnershipRecord(urn, fields).slice(0, -1)},"phase":"`;
}

/** The same record with other values of these fields. Undefined removes one. */
export function amendOwnershipRecord(text: string, fields: object): string {
  const body = { ...bodyOf(text), ...fields };
  const { phase, bytes } = parseRecord(text) ?? {};
  return JSON.stringify({ ...body, digest: digestOf(body), phase, bytes });
}

/** The owner whose records are ours: the resource, also under its former name. */
export interface Owner {
  urn: string;
  /** The URN under the former name, while the site has `renamedFrom`. */
  formerUrn?: string | undefined;
}

/** Adds the former URN, because records under that URN also belong to the resource. */
export function asOwner<T extends Owner>(context: T, formerName: string | undefined): T {
  const formerUrn = formerName === undefined ? context.urn : renameUrn(context.urn, formerName);
  return formerUrn === context.urn ? context : { ...context, formerUrn };
}

/** Whose record it is. The state stores this text in the output `ownership`. */
export type Ownership =
  | "owned" // ours and unchanged
  | "renamed" // ours under the former name; the next update writes the record again
  | "altered" // edited or unreadable
  | "missing"
  | `owned by ${string}`;

/** The URN of the other owner, if there is one. `found`: an `Ownership`, or its stored text. */
export function otherOwnerUrn(found: string): string | undefined {
  return /^owned by (.*)$/s.exec(found)?.[1];
}

/** Tells whose record the text is, and whether somebody has edited it. */
export function checkOwnership(text: string | undefined, { urn, formerUrn }: Owner): Ownership {
  if (text === undefined) return "missing";
  const record = parseRecord(text);
  if (record === undefined) return "altered";
  const isOf = (one: string): boolean => urnWithoutParents(record.urn) === urnWithoutParents(one);
  if (formerUrn !== undefined && isOf(formerUrn)) return "renamed";
  if (!isOf(urn)) return `owned by ${record.urn}`;
  return record.digest === digestOf(bodyOf(text)) ? "owned" : "altered";
}

/** Like `ownership`, for a record that several resources of a stack write: each owns it. */
export function stackOwnership(text: string | undefined, { urn }: Owner): Ownership {
  if (text === undefined) return "missing";
  const record = parseRecord(text);
  if (record === undefined) return "altered";
  return urnStackPrefix(record.urn) === urnStackPrefix(urn) ? "owned" : `owned by ${record.urn}`;
}

/** The name of the other resource that owns the object, if it belongs to this stack. */
export function ownerNameInStack(found: string, urn: string): string | undefined {
  const owner = otherOwnerUrn(found);
  if (owner === undefined) return undefined;
  return urnStackPrefix(owner) === urnStackPrefix(urn) ? parseUrn(owner).name : undefined;
}

const RENAMED_STACK = `${DOCS}/import.md#a-renamed-stack`;
/** The records keep the old name of a stack, so its objects seem to belong to another stack. */
export const STACK_RENAME_HINT = `If the stack was renamed, see ${RENAMED_STACK}.`;

/** Throws if `found`, a result of `ownership`, names another owner. */
export function refuseOtherOwners(
  found: string,
  what: string,
  remedy = `Remove it from that stack first, or use another name here. ${STACK_RENAME_HINT}`,
): void {
  const owner = otherOwnerUrn(found);
  if (owner !== undefined) throw new ProviderError("owned", `${what} belongs to ${owner}`, remedy);
}

function bodyOf(text: string): object {
  const parsed: unknown = JSON.parse(text);
  if (typeof parsed !== "object" || parsed === null) return {};
  return Object.fromEntries(Object.entries(parsed).filter(([key]) => !BY_SCRIPTS.includes(key)));
}

function digestOf(body: object): string {
  return sha256(JSON.stringify(body)).slice(0, 32);
}
