/** Why a TCP connection failed, by the words of OpenSSH or of an SSH server. Pure. */

export type NetworkFault = "name" | "refused" | "route" | "timeout";

const FAULTS: readonly [NetworkFault, RegExp][] = [
  ["name", /not known|name resolution|not resolve|No address associated/i],
  ["refused", /Connection refused/i],
  ["route", /No route to host|(Host|Network) is (unreachable|down)/i],
  ["timeout", /timed out/i],
];

export function networkFault(text: string): NetworkFault | undefined {
  return FAULTS.find(([, words]) => words.test(text))?.[0];
}

const MEANINGS: Partial<Record<NetworkFault, string>> = {
  name: "the name does not resolve",
  refused: "nothing listens on this port",
  route: "there is no route to this address",
};

/** The text after its meaning: `nothing listens on this port (Connection refused)`. */
export function withMeaning(text: string): string {
  const fault = networkFault(text);
  const meaning = fault && MEANINGS[fault];
  return meaning === undefined ? text : `${meaning} (${text})`;
}
