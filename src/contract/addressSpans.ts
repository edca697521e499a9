/** Runs of consecutive addresses, as the pools of load balancers have them. Pure. */
import { ipOfCidr, ipBits, ipFamily, isCidr, isIp, cidrPrefixBits, cidrBits } from "./ip";
import type { IpFamily } from "./ip";

export interface AddressSpan {
  family: IpFamily;
  first: bigint;
  last: bigint;
}

const valueOf = (address: string): bigint => BigInt(`0b${cidrPrefixBits(address).slice(1)}`);

/** Parses an address, a network, or `FIRST-LAST`. Undefined for other texts and an empty run. */
export function parseIpSpan(text: string): AddressSpan | undefined {
  const family = ipFamily(text);
  if (isCidr(text)) {
    const size = 1n << BigInt(ipBits(text) - cidrBits(text));
    const first = (valueOf(ipOfCidr(text)) / size) * size;
    return { family, first, last: first + size - 1n };
  }
  const [start = "", stop = start] = text.split("-").map((one) => one.trim());
  if (![start, stop].every((one) => isIp(one) && ipFamily(one) === family)) return undefined;
  const span = { family, first: valueOf(start), last: valueOf(stop) };
  return span.first <= span.last ? span : undefined;
}

type Block = Partial<Record<"cidr" | "start" | "stop", string | undefined>>;

/** Parses a block of Cilium's pool. Without `stop`, it has one address. */
export const parseCiliumBlock = ({ cidr, start = "", stop }: Block): AddressSpan | undefined =>
  parseIpSpan(cidr || `${start}-${stop || start}`);

export const spanSize = ({ first, last }: AddressSpan): bigint => last - first + 1n;

export const spansOverlap = (a: AddressSpan, b: AddressSpan): boolean =>
  a.family === b.family && a.first <= b.last && b.first <= a.last;

/** Whether one of the spans has the address. False for a text that is no address. */
export function hasIpInSpans(spans: readonly AddressSpan[], address: string): boolean {
  const own = parseIpSpan(address);
  return own !== undefined && spans.some((span) => spansOverlap(span, own));
}
