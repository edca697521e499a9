import * as pulumi from "./sdk/pulumi";

/** Both results, or the faults of both in one error, so that a user can fix them in one pass. */
export async function bothOf<A, B>(
  one: Promise<A>,
  other: Promise<B>,
): Promise<[Awaited<A>, Awaited<B>]> {
  const results = await Promise.allSettled([one, other]);
  const faults = results.flatMap((result) =>
    result.status === "rejected" && pulumi.RunError.isInstance(result.reason)
      ? [result.reason.message]
      : [],
  );
  if (faults.length > 1) throw new pulumi.RunError(faults.join("\n"));
  return Promise.all([one, other]);
}
