/** The names of the numbered copies of a site. Pure. */

/** The stack `dev-2` is `{ of: "dev", number: 2 }`. */
export interface NumberedCopy {
  of: string;
  number: number;
}

export const copyStackName = ({ of, number }: NumberedCopy): string => `${of}-${number}`;

/** The copy that a stack of this name is, if its site has `copies`. */
export function parseCopyStackName(stack: string): NumberedCopy | undefined {
  const [, of, number] = /^(.+)-([1-9]\d{0,8})$/.exec(stack) ?? [];
  return of === undefined ? undefined : { of, number: Number(number) };
}

/**
 * The name of the stack that marks a running command: operations/lock/markers.ts. A marker that an
 * earlier release has left has one more part.
 */
export const LOCK_MARKER = /^(?<base>.+)\.run\.(?<hash>[\da-f]{16})\.[\da-f]{12}(\.[\da-f]{8})?$/;

/** Whether this stack is a lock or a marker, and so no stack that a user means. */
export const isLockOrMarker = (stack: string): boolean =>
  /\.lock\.[\da-f]{16}$/.test(stack) || LOCK_MARKER.test(stack);
