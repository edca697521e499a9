/**
 * The SDK sends a stack trace with each resource, and the engine 3.280 prints it under each failure
 * of that resource. Ours would show only the inside of this package, so they are sent without one.
 * This uses only Node's hook for the text of stack traces.
 */

/** Leaves the frames out of all stack traces, until the returned function is called. */
export function hideCallSite(): () => void {
  const prepare: unknown = Reflect.get(Error, "prepareStackTrace");
  Error.prepareStackTrace = (error) => String(error);
  return () => void Reflect.set(Error, "prepareStackTrace", prepare);
}

/** Constructs a resource without a stack trace. */
export function withoutCallSite<R>(construct: () => R): R {
  const restore = hideCallSite();
  try {
    return construct();
  } finally {
    restore();
  }
}
