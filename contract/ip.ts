/**
 * Addresses of both families, as text. A `cidr` is an address with its prefix length. It stands for
 * its network, also if it is not the first address. Pure.
 */
import { IPv4, IPv6, fromByteArray, parse, parseCIDR } from "ipaddr.js";

export type Family = 4 | 6;

export const familyOf = (text: string): Family => (text.includes(":") ? 6 : 4);

export const ofFamily = (all: readonly string[], family: Family): string | undefined =>
  all.find((one) => familyOf(one) === family);

/** The address without its prefix length. */
export const addressOf = (cidr: string): string => cidr.split("/")[0] ?? "";

export const bitsOf = (text: string): number => (familyOf(text) === 4 ? 32 : 128);

/** The prefix length. A text without one is a single address: 32 or 128. */
export const prefixOf = (cidr: string): number => Number(cidr.split("/")[1] ?? bitsOf(cidr));

/** Whether it is four decimal numbers. The library throws inside for other texts, which is slow. */
export const isIPv4 = (text: string): boolean =>
  /^\d+(\.\d+){3}$/.test(text) && IPv4.isValidFourPartDecimal(text);

/** Whether it is an address of either family. An IPv6 address must have no zone. */
export const isIp = (text: string): boolean =>
  isIPv4(text) || (IPv6.isValid(text) && !text.includes("%"));

export function isCidr(text: string): boolean {
  const [, address = "", prefix = ""] = /^([^/]+)\/(0|[1-9]\d{0,2})$/.exec(text) ?? [];
  return isIp(address) && Number(prefix) <= bitsOf(address);
}

/** Whether it is an IPv4 network with room for several machines: a prefix length of 1 to 30. */
export const isIPv4Network = (text: string): boolean =>
  familyOf(text) === 4 && isCidr(text) && prefixOf(text) >= 1 && prefixOf(text) <= 30;

/** `255.255.255.0` -> 24. Undefined for a text that is no netmask. */
export const prefixOfMask = (mask: string): number | undefined =>
  (isIPv4(mask) ? IPv4.parse(mask).prefixLengthFromSubnetMask() : null) ?? undefined;

export const numberOf = (ip: string): number =>
  Buffer.from(IPv4.parse(ip).toByteArray()).readUInt32BE();

export const ipOfNumber = (number: number): string => IPv4.parse(String(number)).toString();

/** Splits a list of IPv4 addresses into runs, in which each address is one above the previous. */
export function consecutiveAddresses(addresses: readonly string[]): string[][] {
  const runs: string[][] = [];
  for (const address of addresses) {
    const run = runs.at(-1) ?? [];
    const previous = run.at(-1);
    if (previous !== undefined && numberOf(previous) + 1 === numberOf(address)) run.push(address);
    else runs.push([address]);
  }
  return runs;
}

/** The address that is `offset` higher. A prefix length stays. */
export function shifted(text: string, offset: number): string {
  const address = addressOf(text);
  const bytes = parse(address).toByteArray();
  let carry = offset;
  for (let at = bytes.length - 1; at >= 0; at--) {
    const sum = (bytes[at] ?? 0) + carry;
    bytes[at] = sum % 256;
    carry = Math.floor(sum / 256);
  }
  return canonical(fromByteArray(bytes).toString()) + text.slice(address.length);
}

/** The address as `ip address` and sshd print it (RFC 5952). A prefix length stays. */
export function canonical(text: string): string {
  const address = addressOf(text);
  return familyOf(text) === 6 && isIp(address)
    ? IPv6.parse(address).toRFC5952String() + text.slice(address.length)
    : text;
}

/** Whether the network has the address. False for another family, or a text that is no address. */
export function contains(cidr: string, address: string): boolean {
  const network = addressOf(cidr);
  if (!isIp(address) || !isIp(network) || familyOf(address) !== familyOf(network)) return false;
  return (
    isCidr(`${network}/${prefixOf(cidr)}`) && parse(address).match(parse(network), prefixOf(cidr))
  );
}

/** Like `contains`, for NO_PROXY: only for IPv4, and only for a network with a prefix length. */
export const isInNetwork = (host: string, network: string): boolean =>
  isIPv4(host) && /^[^/]+\/\d+$/.test(network) && contains(network, host);

export const overlap = (a: string, b: string): boolean =>
  contains(a, addressOf(b)) || contains(b, addressOf(a));

/** The family, and the bits of the prefix. Networks overlap if one text starts with the other. */
export function prefixBitsOf(cidr: string): string {
  const bytes = parse(addressOf(cidr)).toByteArray();
  const bits = bytes.map((byte) => byte.toString(2).padStart(8, "0")).join("");
  return `${familyOf(cidr)}${bits.slice(0, prefixOf(cidr))}`;
}

const classOf = (cidr: string): typeof IPv4 | typeof IPv6 => (familyOf(cidr) === 4 ? IPv4 : IPv6);

/** `192.0.2.7/24` -> `192.0.2.0/24`. */
export const networkOf = (cidr: string): string =>
  canonical(`${classOf(cidr).networkAddressFromCIDR(cidr).toString()}/${prefixOf(cidr)}`);

/**
 * Whether a machine can have the address: it is neither the first one of the network nor, in IPv4,
 * the last one. A network of one or two addresses reserves none.
 */
export function isHostOf(cidr: string, address: string): boolean {
  if (!contains(cidr, address)) return false;
  if (prefixOf(cidr) >= bitsOf(cidr) - 1) return true;
  const last = familyOf(cidr) === 4 ? IPv4.broadcastAddressFromCIDR(cidr).toString() : "";
  return ![addressOf(networkOf(cidr)), last].includes(canonical(address));
}

/** `10.0.0.0/24` -> `10.0.0.1`. */
export function firstHostOf(cidr: string): string {
  const bytes = parseCIDR(networkOf(cidr))[0].toByteArray();
  const next = [...bytes.slice(0, -1), (bytes.at(-1) ?? 0) | 1];
  return canonical((familyOf(cidr) === 4 ? new IPv4(next) : new IPv6(next)).toString());
}

/** The special range of an address, such as `linkLocal` or `multicast`. Otherwise `unicast`. */
export const rangeOf = (cidr: string): string => parse(addressOf(cidr)).range();

export const isLinkLocal = (cidr: string): boolean =>
  isIp(addressOf(cidr)) && rangeOf(cidr) === "linkLocal";
