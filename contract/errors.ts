/** The message of anything that was thrown. Imports nothing. Pure. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A fault of the user's flake or tree. Its message is complete, so it is shown without a stack. */
export class InputError extends Error {}
