/** Why a TCP connection failed, by the words of Node, of an SSH server or of OpenSSH. Pure. */

export type NetworkFault = "name" | "refused" | "route" | "timeout";

const FAULTS: readonly [NetworkFault, RegExp][] = [
  ["name", /ENOTFOUND|EAI_AGAIN|not known|name resolution|not resolve|No address associated/i],
  ["refused", /ECONNREFUSED|Connection refused/i],
  ["route", /E(HOST|NET)(UNREACH|DOWN)|No route to host|Network is unreachable/i],
  ["timeout", /ETIMEDOUT|timed out/i],
];

export function networkFault(text: string): NetworkFault | undefined {
  return FAULTS.find(([, words]) => words.test(text))?.[0];
}

const MEANINGS: Partial<Record<NetworkFault, string>> = {
  name: "the name does not resolve",
  refused: "nothing listens on this port",
  route: "there is no route to this address",
};

/** The text after its meaning: `the name does not resolve (getaddrinfo ENOTFOUND hv1)`. */
export function withMeaning(text: string): string {
  const fault = networkFault(text);
  const meaning = fault && MEANINGS[fault];
  return meaning === undefined ? text : `${meaning} (${text})`;
}

/** With `autoSelectFamily`, a name with several addresses fails without a message. */
export function textOf(error: Error & { code?: unknown }): string {
  return error.message === "" && typeof error.code === "string" ? error.code : error.message;
}
