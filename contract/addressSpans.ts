/** Runs of consecutive addresses, as the pools of load balancers have them. Pure. */
import { addressOf, bitsOf, familyOf, isCidr, isIp, prefixBitsOf, prefixOf } from "./ip";
import type { Family } from "./ip";

export interface Span {
  family: Family;
  first: bigint;
  last: bigint;
}

const valueOf = (address: string): bigint => BigInt(`0b${prefixBitsOf(address).slice(1)}`);

/** Parses an address, a network, or `FIRST-LAST`. Undefined for other texts and an empty run. */
export function spanOf(text: string): Span | undefined {
  const family = familyOf(text);
  if (isCidr(text)) {
    const size = 1n << BigInt(bitsOf(text) - prefixOf(text));
    const first = (valueOf(addressOf(text)) / size) * size;
    return { family, first, last: first + size - 1n };
  }
  const [start = "", stop = start] = text.split("-").map((one) => one.trim());
  if (![start, stop].every((one) => isIp(one) && familyOf(one) === family)) return undefined;
  const span = { family, first: valueOf(start), last: valueOf(stop) };
  return span.first <= span.last ? span : undefined;
}

type Block = Partial<Record<"cidr" | "start" | "stop", string | undefined>>;

/** Parses a block of Cilium's pool. Without `stop`, it has one address. */
export const spanOfBlock = ({ cidr, start = "", stop }: Block): Span | undefined =>
  spanOf(cidr || `${start}-${stop || start}`);

export const sizeOf = ({ first, last }: Span): bigint => last - first + 1n;

export const spansOverlap = (a: Span, b: Span): boolean =>
  a.family === b.family && a.first <= b.last && b.first <= a.last;

/** Whether one of the spans has the address. False for a text that is no address. */
export function hasAddress(spans: readonly Span[], address: string): boolean {
  const own = spanOf(address);
  return own !== undefined && spans.some((span) => spansOverlap(span, own));
}
