/** Handles anything that was thrown. Imports nothing. Pure. */
export function errorText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A fault of the user's flake or tree. Its message is complete, so it is shown without a stack. */
export class InputError extends Error {}

/** The code of an error of Node, such as ENOENT. */
export const nodeErrorCode = (error: unknown): unknown =>
  typeof error === "object" && error !== null && "code" in error ? error.code : undefined;

/** The result of synchronous work. Undefined if it throws. */
export function unlessThrown<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
