/** Addresses as tools print them, and why a text is none. Pure. */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { ipOfCidr, ipBits, canonicalIp, isCidr, isIPv4, isIPv4Network } from "../../contract/ip";
import { isIp, ipNetwork, cidrBits, netmaskToPrefix } from "../../contract/ip";

const IPV6 = z.ipv6();
const isIPv6 = (text: string): boolean =>
  /^[0-9a-f.]*:[0-9a-f:.]+$/i.test(text) && IPV6.safeParse(text).success;

const FIRST_MULTICAST = 224;
const QUAD = /^\d{1,3}(?:\.\d{1,3}){3}(?![\d.])/;

/** The fault of the address with which the text starts. */
function faultOfQuad(text: string, what: string): FaultAndRemedy | undefined {
  const [quad] = QUAD.exec(text) ?? [];
  if (quad === undefined) return undefined;
  const decimal = quad.split(".").map(Number).join(".");
  if (!isIPv4(decimal)) return { what: `${what}: a number is above 255`, remedy: "correct it" };
  const first = parseInt(decimal, 10);
  if (first === 0 || first >= FIRST_MULTICAST) {
    const remedy = "write an address whose first number is 1 to 223";
    return { what: `${what} that a machine can have: it is multicast or reserved`, remedy };
  }
  if (decimal === quad) return undefined;
  const why = "some programs read a number with a leading zero as octal";
  return { what: `${what}: ${why}`, remedy: `write ${decimal}${text.slice(quad.length)}` };
}

/** Why the text is no IPv4 address that a machine can have. Undefined if it is one. */
export function validateIPv4(text: string): FaultAndRemedy | undefined {
  const what = "is not an IPv4 address";
  const fault = faultOfQuad(text, what);
  if (fault !== undefined || isIPv4(text)) return fault;
  const [quad] = QUAD.exec(text) ?? [];
  if (quad === undefined) return { what, remedy: "write four numbers: 192.0.2.21" };
  return { what, remedy: bareAddressRemedy(quad, text) };
}

/** The remedy for an address with more text. A network does not stand for its first address. */
export function bareAddressRemedy(address: string, text: string): string {
  const isNetwork =
    isCidr(text) && cidrBits(text) < ipBits(text) - 1 && ipNetwork(text) === canonicalIp(text);
  return isNetwork ? `write one address of ${text}` : `write only the address: ${address}`;
}

const isAddress = (word: string): boolean => isIp(ipOfCidr(word)) && !/^(0|255)\./.test(word);

/** Splits `192.0.2.1:53`, dnsmasq's `192.0.2.1#53`, or `[2001:db8::1]:53`. */
export function splitHostPort(text: string): { host: string; port: string } | undefined {
  const [, plain, bracketed, port] = /^(?:([\w.-]+)|\[([\w:.]+)\])[:#](\d+)$/.exec(text) ?? [];
  const host = plain ?? bracketed;
  return host === undefined || port === undefined ? undefined : { host, port };
}

/** The fault of a text that says more than one address or network. No remedy may drop the rest. */
export function validateSingleAddress(text: string): FaultAndRemedy | undefined {
  const { host = "", port = "" } = splitHostPort(text.replace(/\/\d+(?=:)/, "")) ?? {};
  if (isIp(host)) {
    const remedy = "this key has no port: write an address that works without one";
    return { what: `has the port ${port}`, remedy };
  }
  const [, first = ""] = /^([\da-f.:]{2,45}?) ?(?:-|\.\.|to) ?[\da-f]/i.exec(text) ?? [];
  if (isIp(first)) {
    const remedy = "write each address, or a network with its prefix length if the key takes one";
    return { what: "is a range of addresses", remedy };
  }
  const words = text.split(/[\s,;]+/).filter((word) => word !== "");
  const [address = "", wildcard = "", ...rest] = words.flatMap((word) => word.split("/"));
  if (isIPv4(address) && isIPv4(wildcard) && wildcard.startsWith("0.") && rest.length === 0) {
    const prefix = netmaskToPrefix(wildcard.replace(/\d+/g, (byte) => String(255 - Number(byte))));
    // 0.0.0.0 is one address as a wildcard mask, and all addresses as a netmask.
    if (prefix !== undefined && prefix < 32) {
      return { what: "has a wildcard mask", remedy: `write ${address}/${prefix}` };
    }
  }
  if (words.length < 2 || !/\d\.\d|::/.test(text)) return undefined;
  const found = words.filter(isAddress);
  if (found.length === words.length) {
    const list = found.map((one) => (one.includes(":") ? `"${one}"` : one)).join(", ");
    return { what: "has several addresses", remedy: `write each as an item of a list: [${list}]` };
  }
  const [only = ""] = found;
  // Another word can be a mask, a mistyped address, or a negation.
  const isPlain = words.every(
    (word) => word === only || /^(?!not$|except$)[a-z-][\w-]*:?$/i.test(word),
  );
  if (found.length === 1 && isPlain && (isIp(only) || isCidr(only))) {
    return { what: "has more than the address", remedy: `write only ${only}` };
  }
  const other = words.find((word) => !isAddress(word)) ?? "";
  const remedy =
    "write only addresses, and a prefix length as in 192.0.2.0/24 if the key takes one";
  return { what: `has ${JSON.stringify(other)}, which is not an address`, remedy };
}

/** Why the text is no IPv4 network with room for several machines. Undefined if it is one. */
export function faultOfCidr(text: string): FaultAndRemedy | undefined {
  const what = "is not an IPv4 network";
  const fault = faultOfQuad(text, what);
  if (fault !== undefined || isIPv4Network(text)) return fault;
  const [quad] = QUAD.exec(text) ?? [];
  if (quad === undefined) return { what, remedy: "write address/prefix: 192.0.2.0/24" };
  const why = quad === text ? "it has no prefix length" : "its prefix length must be 1 to 30";
  const example = `${quad}/${quad.endsWith(".0.0") ? 16 : 24}`;
  return { what: `${what}: ${why}`, remedy: `write that of your network, such as ${example}` };
}

/** Extracts ADDRESS/PREFIX from a line of `ip address` or ifconfig, or a form with a netmask. */
export function cleanCidr(text: string): string {
  const bare = text
    .replace(/^inet6?\s+/, "")
    .replace(/\s(?:brd|broadcast|metric|scope|scopeid) .*/s, "")
    .replace(/(?<=\S)\s+prefixlen (\d+)\s*$/, "/$1")
    .replace(/(?<=netmask )0x([0-9a-f]{8})\b/, (_, hex: string) =>
      Buffer.from(hex, "hex").join("."),
    );
  const [, address, mask] = /^([\d.]+)(?:\/|\s+(?:netmask )?)([\d.]{7,15})\s*$/.exec(bare) ?? [];
  const prefix = netmaskToPrefix(mask ?? "");
  return address === undefined || prefix === undefined ? bare.trim() : `${address}/${prefix}`;
}

/** Reads a MAC of `ip link`, Windows (02-00-...), Cisco (0200.c000.0221), BSD (2:0:...) or bare. */
export function normalizeMac(text: string): string {
  const bare = text.replace(/^(?:link\/)?ether\s+(\S+).*/s, "$1");
  if (/^[0-9a-f]{1,2}([:-])[0-9a-f]{1,2}(\1[0-9a-f]{1,2}){4}$/i.test(bare)) {
    // A short last byte alone is rather a cut address than the form of arp.
    const bytes = bare.split(/[:-]/);
    const isCut = bytes.findIndex(({ length }) => length === 1) === 5;
    return isCut ? text : bytes.map((byte) => byte.padStart(2, "0")).join(":");
  }
  if (!/^[0-9a-f]{4}([.-]?)[0-9a-f]{4}\1[0-9a-f]{4}$/i.test(bare)) return text;
  return bare.replace(/[.-]/g, "").replace(/..(?!$)/g, "$&:");
}

/** Removes the brackets of a URL, the prefix length of `ip address`, and the last dot of dig. */
export function normalizeSshAddress(text: string): string {
  const bare = text.replace(/^\[([^\]]*)\]$/, "$1").replace(/(?<=[a-z])\.$/i, "");
  const [, ip = ""] = /^([^/]*)\/\d{1,3}$/.exec(bare) ?? [];
  return isIPv4(ip) || isIPv6(ip) ? ip : bare;
}

const HOST_NAME = /^[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?$/;

/** Why the text is no IP address or name at which SSH can reach a host. Undefined if it is one. */
export function validateSshAddress(text: string): FaultAndRemedy | undefined {
  if (isIPv6(text)) return undefined;
  const what = "is neither an IP address nor a DNS name";
  if (/^[\d.]+$/.test(text)) {
    const fault = validateIPv4(text);
    return fault && { ...fault, what: fault.what.replace("is not an IPv4 address", what) };
  }
  if (HOST_NAME.test(text) && !text.includes("..")) return undefined;
  const [, user, host, port] =
    /^(?:ssh:\/\/)?(?:([\w.-]+)@)?([\w.-]+|\[[\w.:]+\])(?::(\d+))?\/?$/.exec(text) ?? [];
  const bare = normalizeSshAddress(host ?? "");
  if (host === undefined || host === text || validateSshAddress(bare) !== undefined) {
    return { what, remedy: "write the address at which SSH reaches the host" };
  }
  const keys = Object.entries({ user, port }).flatMap(([key, value]) =>
    value === undefined ? [] : [`, and set ssh.${key}: ${value} (${key} in a jump host)`],
  );
  return { what: "has more than the address", remedy: `write ${bare}${keys.join("")}` };
}
