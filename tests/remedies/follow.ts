/** The one shape of a test of a remedy or a procedure. */

/** A stack whose site has the type `Site`: in the lab, or on a host in a sandbox. */
export interface Operator<Site> {
  /** The error for this site. Throws if the site is accepted. */
  refusal(site: Site): Promise<string>;
  up(site: Site): Promise<unknown>;
  expectEmptyPreview(site: Site): Promise<void>;
}

/** A site, which gets an `up`, or work by hand. */
export type Step<Site> = Site | (() => unknown);

export interface Remedy<Site> {
  refused: Site;
  /** The reason of the error, and the words of its remedy that `steps` follow. */
  says: readonly (string | RegExp)[];
  steps: readonly Step<Site>[];
}

const isByHand = <Site>(step: Step<Site>): step is () => unknown => typeof step === "function";

/** Takes the steps, and expects an empty preview of the last site. */
export async function followProcedure<Site extends object>(
  operator: Operator<Site>,
  steps: readonly Step<Site>[],
): Promise<void> {
  let last: Site | undefined;
  for (const step of steps) {
    if (isByHand(step)) await step();
    else await operator.up((last = step));
  }
  if (last === undefined) throw new Error("no step has a site");
  await operator.expectEmptyPreview(last);
}

/** Expects the refusal, follows its remedy, and expects an empty preview. */
export async function followRemedy<Site extends object>(
  operator: Operator<Site>,
  { refused, says, steps }: Remedy<Site>,
): Promise<void> {
  const error = await operator.refusal(refused);
  for (const words of says) expect(error).toMatch(words);
  await followProcedure(operator, steps);
}
