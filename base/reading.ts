/** The result of a read that can fail: what was seen, or why it was not seen. */
import { ProviderError, errorText } from "./errors";
import type { FailedRead } from "./partialReads";

export type Reading<T> = { isRead: true; value: T } | ({ isRead: false } & FailedRead);

export const asRead = <T>(value: T): Reading<T> => ({ isRead: true, value });

/** Waits for a read, and returns its failure as a value. `part` names it: `the pods`. */
export function takeReading<T>(part: string, read: Promise<T>): Promise<Reading<T>> {
  return read.then(asRead, (error: unknown) => ({
    isRead: false,
    part,
    reason: error instanceof ProviderError ? error.what : errorText(error),
  }));
}
