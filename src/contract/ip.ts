/**
 * Addresses of both families, as text. A `cidr` is an address with its prefix length. It stands for
 * its network, also if it is not the first address. Pure.
 */
import { IPv4, IPv6, fromByteArray, parse, parseCIDR } from "ipaddr.js";

export type IpFamily = 4 | 6;

export const ipFamily = (text: string): IpFamily => (text.includes(":") ? 6 : 4);

export const familyIp = (all: readonly string[], family: IpFamily): string | undefined =>
  all.find((one) => ipFamily(one) === family);

/** The address without its prefix length. */
export const ipOfCidr = (cidr: string): string => cidr.split("/")[0] ?? "";

export const ipBits = (text: string): number => (ipFamily(text) === 4 ? 32 : 128);

/** The prefix length. A text without one is a single address: 32 or 128. */
export const cidrBits = (cidr: string): number => Number(cidr.split("/")[1] ?? ipBits(cidr));

/** Whether it is four decimal numbers. The library throws inside for other texts, which is slow. */
export const isIPv4 = (text: string): boolean =>
  /^\d+(\.\d+){3}$/.test(text) && IPv4.isValidFourPartDecimal(text);

/** Whether it is an address of either family. An IPv6 address must have no zone. */
export const isIp = (text: string): boolean =>
  isIPv4(text) || (IPv6.isValid(text) && !text.includes("%"));

export function isCidr(text: string): boolean {
  const [, address = "", prefix = ""] = /^([^/]+)\/(0|[1-9]\d{0,2})$/.exec(text) ?? [];
  return isIp(address) && Number(prefix) <= ipBits(address);
}

/** Whether it is an IPv4 network with room for several machines: a prefix length of 1 to 30. */
export const isIPv4Network = (text: string): boolean =>
  ipFamily(text) === 4 && isCidr(text) && cidrBits(text) >= 1 && cidrBits(text) <= 30;

/** `255.255.255.0` -> 24. Undefined for a text that is no netmask. */
export const netmaskToPrefix = (mask: string): number | undefined =>
  (isIPv4(mask) ? IPv4.parse(mask).prefixLengthFromSubnetMask() : null) ?? undefined;

export const ipv4ToInt = (ip: string): number =>
  Buffer.from(IPv4.parse(ip).toByteArray()).readUInt32BE();

export const intToIpv4 = (number: number): string => IPv4.parse(String(number)).toString();

/** Splits a list of IPv4 addresses into runs, in which each address is one above the previous. */
export function consecutiveAddresses(addresses: readonly string[]): string[][] {
  const runs: string[][] = [];
  for (const address of addresses) {
    const run = runs.at(-1) ?? [];
    const previous = run.at(-1);
    if (previous !== undefined && ipv4ToInt(previous) + 1 === ipv4ToInt(address)) run.push(address);
    else runs.push([address]);
  }
  return runs;
}

/** The address that is `offset` higher. A prefix length stays. */
export function addToIp(text: string, offset: number): string {
  const address = ipOfCidr(text);
  const bytes = parse(address).toByteArray();
  let carry = offset;
  for (let at = bytes.length - 1; at >= 0; at--) {
    const sum = (bytes[at] ?? 0) + carry;
    bytes[at] = sum % 256;
    carry = Math.floor(sum / 256);
  }
  return canonicalIp(fromByteArray(bytes).toString()) + text.slice(address.length);
}

/** The address as `ip address` and sshd print it (RFC 5952). A prefix length stays. */
export function canonicalIp(text: string): string {
  const address = ipOfCidr(text);
  return ipFamily(text) === 6 && isIp(address)
    ? IPv6.parse(address).toRFC5952String() + text.slice(address.length)
    : text;
}

/** Whether the network has the address. False for another family, or a text that is no address. */
export function cidrHas(cidr: string, address: string): boolean {
  const network = ipOfCidr(cidr);
  if (!isIp(address) || !isIp(network) || ipFamily(address) !== ipFamily(network)) return false;
  return (
    isCidr(`${network}/${cidrBits(cidr)}`) && parse(address).match(parse(network), cidrBits(cidr))
  );
}

/** Like `contains`, for NO_PROXY: only for IPv4, and only for a network with a prefix length. */
export const isInIPv4Cidr = (host: string, network: string): boolean =>
  isIPv4(host) && /^[^/]+\/\d+$/.test(network) && cidrHas(network, host);

export const overlap = (a: string, b: string): boolean =>
  cidrHas(a, ipOfCidr(b)) || cidrHas(b, ipOfCidr(a));

/** The family, and the bits of the prefix. Networks overlap if one text starts with the other. */
export function cidrPrefixBits(cidr: string): string {
  const bytes = parse(ipOfCidr(cidr)).toByteArray();
  const bits = bytes.map((byte) => byte.toString(2).padStart(8, "0")).join("");
  return `${ipFamily(cidr)}${bits.slice(0, cidrBits(cidr))}`;
}

const classOf = (cidr: string): typeof IPv4 | typeof IPv6 => (ipFamily(cidr) === 4 ? IPv4 : IPv6);

/** `192.0.2.7/24` -> `192.0.2.0/24`. */
export const ipNetwork = (cidr: string): string =>
  canonicalIp(`${classOf(cidr).networkAddressFromCIDR(cidr).toString()}/${cidrBits(cidr)}`);

/**
 * Whether a machine can have the address: it is neither the first one of the network nor, in IPv4,
 * the last one. A network of one or two addresses reserves none.
 */
export function isUsableIp(cidr: string, address: string): boolean {
  if (!cidrHas(cidr, address)) return false;
  if (cidrBits(cidr) >= ipBits(cidr) - 1) return true;
  const last = ipFamily(cidr) === 4 ? IPv4.broadcastAddressFromCIDR(cidr).toString() : "";
  return ![ipOfCidr(ipNetwork(cidr)), last].includes(canonicalIp(address));
}

/** `10.0.0.0/24` -> `10.0.0.1`. */
export function firstHostInCidr(cidr: string): string {
  const bytes = parseCIDR(ipNetwork(cidr))[0].toByteArray();
  const next = [...bytes.slice(0, -1), (bytes.at(-1) ?? 0) | 1];
  return canonicalIp((ipFamily(cidr) === 4 ? new IPv4(next) : new IPv6(next)).toString());
}

/** The special range of an address, such as `linkLocal` or `multicast`. Otherwise `unicast`. */
export const specialIpRange = (cidr: string): string => parse(ipOfCidr(cidr)).range();

export const isLinkLocal = (cidr: string): boolean =>
  isIp(ipOfCidr(cidr)) && specialIpRange(cidr) === "linkLocal";
