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
