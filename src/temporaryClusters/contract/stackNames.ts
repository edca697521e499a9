/** The names of the temporary clusters of a site. Pure. */

/** The stack `dev-2` is `{ of: "dev", number: 2 }`. */
export interface NumberedCluster {
  of: string;
  number: number;
}

export const temporaryStackName = ({ of, number }: NumberedCluster): string => `${of}-${number}`;

/** The temporary cluster that a stack of this name is, if its site has `copies`. */
export function parseTemporaryStackName(stack: string): NumberedCluster | undefined {
  const [, of, number] = /^(.+)-([1-9]\d{0,8})$/.exec(stack) ?? [];
  return of === undefined ? undefined : { of, number: Number(number) };
}
