/** Sends data from one machine to another through this one, because they have no link. */
import { asError } from "../../base/errors";

/**
 * Runs the sender and the receiver, and ends both if one fails. Each prints the checksum of its
 * bytes. Returns whether these are equal.
 */
export async function relayBetweenMachines(
  signal: AbortSignal,
  start: (signal: AbortSignal) => [sender: Promise<string[]>, receiver: Promise<string[]>],
): Promise<boolean> {
  const failure = new AbortController();
  const ends = start(AbortSignal.any([signal, failure.signal]));
  const answers = await Promise.all(ends).catch(async (error: unknown) => {
    failure.abort();
    await Promise.allSettled(ends);
    throw asError(error);
  });
  const [sent, received] = answers.map((lines) => lines.find((one) => /^sum\t\d+ \d+$/.test(one)));
  return sent !== undefined && sent === received;
}
