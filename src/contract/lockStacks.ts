/** The names of the empty stacks that form a lock. Pure. */

/**
 * The name of the stack that marks a running command: commands/lock/markers.ts. A marker that an
 * earlier release has left has one more part.
 */
export const LOCK_MARKER = /^(?<base>.+)\.run\.(?<hash>[\da-f]{16})\.[\da-f]{12}(\.[\da-f]{8})?$/;

/** Whether this stack is a lock or a marker, and so no stack that a user means. */
export const isLockOrMarker = (stack: string): boolean =>
  /\.lock\.[\da-f]{16}$/.test(stack) || LOCK_MARKER.test(stack);
