/** The result of a read that can fail: what was seen, or why it was not seen. */
import { errorWithoutRemedy } from "./errors";

export interface FailedRead {
  /** `the pods` */
  part: string;
  reason: string;
  remedy?: string | undefined;
  /** The VM that did not answer. Absent for a request to the API. */
  vm?: string;
  /** Present if the read was not tried: there is no API to ask, or the command does not need it. */
  skipped?: "no API" | "not needed";
}

export type UnreadPart = { isRead: false } & FailedRead;

export type Reading<T> = { isRead: true; value: T } | UnreadPart;

export const asRead = <T>(value: T): Reading<T> => ({ isRead: true, value });

export const asUnread = (failure: FailedRead): UnreadPart => ({ isRead: false, ...failure });

/** Stands for what a command does not look at. */
export const NOT_NEEDED = asUnread({ part: "", reason: "", skipped: "not needed" });

/** Waits for a read, and returns its failure as a value. `part` names it: `the pods`. */
export function takeReading<T>(part: string, read: Promise<T>): Promise<Reading<T>> {
  return read.then(asRead, (error: unknown) => ({
    isRead: false,
    part,
    reason: errorWithoutRemedy(error),
  }));
}

/** For a caller that draws no conclusion from a missing value. */
export const knownValue = <T>(reading: Reading<T> | undefined): T | undefined =>
  reading?.isRead ? reading.value : undefined;

/** For a caller that draws no conclusion from a missing row. */
export const knownRows = <T>(reading: Reading<T[]> | undefined): T[] => knownValue(reading) ?? [];

/** Finds the unread parts at any depth of plain data, so that no caller has to list its fields. */
export function listUnreadParts(observed: unknown): UnreadPart[] {
  if (typeof observed !== "object" || observed === null) return [];
  if (!isUnreadPart(observed)) return Object.values(observed).flatMap(listUnreadParts);
  return observed.skipped === "not needed" ? [] : [observed];
}

const isUnreadPart = (value: object): value is UnreadPart =>
  "isRead" in value && value.isRead === false;

/** Lets a reader go on without one of its parts. Undefined if that read has failed. */
export type TryRead = <T>(part: string, read: Promise<T>) => Promise<T | undefined>;

/** For a caller that needs all parts: a failure is thrown. */
export const requireRead: TryRead = (_part, read) => read;

/** Adds each failure to `gaps`, which the reader must return with its result. */
export function recordGaps(gaps: UnreadPart[]): TryRead {
  return async (part, read) => {
    const reading = await takeReading(part, read);
    if (!reading.isRead) gaps.push(reading);
    return knownValue(reading);
  };
}
