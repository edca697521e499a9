/** Lets a report go on after one of its reads has failed, so that this hides no other result. */
import { ProviderError, errorText } from "./errors";

export interface FailedRead {
  /** `the pods` */
  part: string;
  reason: string;
  /** The VM that did not answer. Absent for a request to the API. */
  vm?: string;
}

/** The result of the read, or undefined if it has failed and the caller can do without it. */
export type TryRead = <T>(part: string, read: Promise<T>) => Promise<T | undefined>;

/** For a caller that needs all parts: a failure is thrown. */
export const requireRead: TryRead = (_part, read) => read;

export function collectFailedReads(failures: FailedRead[]): TryRead {
  return (part, read) =>
    read.catch((error: unknown) => {
      failures.push({
        part,
        reason: error instanceof ProviderError ? error.what : errorText(error),
      });
      return undefined;
    });
}
