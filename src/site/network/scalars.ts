/** Addresses of either or both families, in zod. Pure. */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { ipOfCidr, ipBits, canonicalIp, ipFamily, isCidr, isIp } from "../../contract/ip";
import { cidrBits, specialIpRange } from "../../contract/ip";
import { cleanCidr, faultOfCidr, validateIPv4, validateSingleAddress } from "../parse/addresses";
import { bareAddressRemedy, splitHostPort } from "../parse/addresses";
import { key } from "../parse/keys";
import type { Key } from "../parse/keys";
import { validatedString } from "../parse/scalars";
import { spelled } from "../parse/spelling";

type Check = (value: string) => FaultAndRemedy | undefined;

/** The word for an IPv4 address that the host gets from a DHCP server. */
export const DHCP = "dhcp";

/** Other texts get the errors of IPv4, also an address with a port. */
const looksLikeIPv6 = (value: string): boolean => /^\[?[\w]*:[\w.]*:/.test(value);

const RESERVED = ["unspecified", "multicast", "loopback", "ipv4Mapped"];

function faultOfIPv6(value: string, mayBeLinkLocal = false): FaultAndRemedy | undefined {
  const what = "is not an IPv6 address";
  const bare = value.replace(/^\[|[%/\]].*/g, "");
  if (!isIp(bare)) return { what, remedy: "write it as `ip address` does: 2001:db8::21" };
  if (bare !== value) return { what, remedy: bareAddressRemedy(bare, value) };
  const range = specialIpRange(value);
  if (!RESERVED.includes(range) && (mayBeLinkLocal || range !== "linkLocal")) return undefined;
  const why = range === "linkLocal" ? "only a gateway can be link-local" : "it is reserved";
  return { what: `${what} for this key: ${why}`, remedy: "write a global or a unique local one" };
}

function faultOfNetwork6(value: string): FaultAndRemedy | undefined {
  const bare = value.replace(/[[\]]|%[^/]*/g, "");
  if (bare !== value && isCidr(bare)) {
    return { what: "is not an IPv6 network", remedy: `write ${bare}` };
  }
  const fault = faultOfIPv6(ipOfCidr(value));
  if (fault !== undefined || (isCidr(value) && cidrBits(value) > 0)) return fault;
  const why = value.includes("/")
    ? "its prefix length must be 1 to 128"
    : "it has no prefix length";
  const remedy = `write that of your network, such as ${ipOfCidr(value)}/64`;
  return { what: `is not an IPv6 network: ${why}`, remedy };
}

const either =
  (ipv4: Check, ipv6: Check): Check =>
  (value) =>
    validateSingleAddress(value) ?? (looksLikeIPv6(value) ? ipv6(value) : ipv4(value));

const faultOfAddress = either(validateIPv4, faultOfIPv6);
const faultOfGateway = either(validateIPv4, (value) => faultOfIPv6(value, true));
const faultOfNetwork = either(faultOfCidr, faultOfNetwork6);

/** Also /31 and /32, which have no room for VMs beside a host. */
const faultOfAnyNetwork: Check = (value) =>
  faultOfNetwork(value.replace(/^([\d.]+)\/3[12]$/, "$1/30"));

/** The remedy names no length: a guess would allow other addresses than the user means. */
const mayHavePrefix: Check = (value) => {
  if (!value.includes("/")) return faultOfAddress(value);
  const fault = faultOfAnyNetwork(value);
  const address = ipOfCidr(value);
  if (fault === undefined || validateSingleAddress(value) || faultOfAddress(address)) return fault;
  const remedy = `write a number of 1 to ${ipBits(address)} after the /`;
  return { what: "has no valid prefix length or netmask", remedy };
};

const partsOf = (value: string): string[] => value.split(/, ?/);

const cleanOne = (value: string): string =>
  /^dhcp$/i.test(value.trim()) ? DHCP : cleanCidr(value.trim());

/** From the one default route that `ip route` prints. */
const cleanGateway = (value: string): string =>
  /^(?:default|0\.0\.0\.0\/0|::\/0) via (\S+)(?!.* via )(?: .*)?$/.exec(value.trim())?.[1] ??
  cleanOne(value);

/** One value, or a list with one of each family. The loader joins a list with commas. */
function pair(check: Check, clean = cleanOne): z.ZodType<string> {
  const faultOf = (value: string): FaultAndRemedy | undefined => {
    const parts = partsOf(value);
    for (const part of parts) {
      const fault = check(part);
      if (fault === undefined) continue;
      return parts.length === 1
        ? fault
        : { ...fault, what: `${JSON.stringify(part)} ${fault.what}` };
    }
    if (new Set(parts.map(ipFamily)).size === parts.length) return undefined;
    return { what: "has several values of one family", remedy: "keep one of IPv4 and one of IPv6" };
  };
  const joined = (parts: string[]): string => parts.map(clean).join(", ");
  return spelled(validatedString(faultOf), {
    clean: (value) => joined(partsOf(value)),
    structure: z.array(z.string()).min(1).transform(joined),
    remedy: "write one value, or a list with one of IPv4 and one of IPv6",
  });
}

const NO_DHCP = { what: "must be a static address", remedy: "write a free one of the network" };

export const addresses = pair((one) => (one === DHCP ? NO_DHCP : mayHavePrefix(one)));
export const singleIpSchema = validatedString(faultOfAddress);
export const gateways = pair(faultOfGateway, cleanGateway);
export const cidrsSchema = pair(faultOfNetwork);
export const anyNetworks = pair(faultOfAnyNetwork);
export const hostIpsSchema = pair((one) => (one === DHCP ? undefined : faultOfAnyNetwork(one)));

/** Splits a value into canonical addresses, IPv4 first. null is the empty list. */
export const splitDualStack = (value: string | null): string[] =>
  (value === null ? [] : partsOf(value)).map(canonicalIp).sort((a, b) => ipFamily(a) - ipFamily(b));

/** A key with one value, or with one of each family. The model has a list. */
export const ipPairKey = (type: z.ZodType<string | null>, description: string): Key<string[]> =>
  key(type, description).map(splitDualStack);

/** From resolv.conf, resolvectl and systemd's `DNS=`. 53 is the port that VMs use anyway. */
function cleanNameserver(value: string): string {
  const bare = value.replace(/^(nameserver\s+|DNS=|(Current )?DNS Servers?:\s+)/, "");
  const { host = bare, port = "53" } = splitHostPort(bare) ?? {};
  return port === "53" ? host : bare;
}

/** A list of them may be written as in systemd's `DNS=`. */
export const nameserverSchema = spelled(validatedString(faultOfAddress), {
  clean: cleanNameserver,
  separator: /[\s,]+/,
});

/** Whether it is a name. Otherwise it must pass the check. */
const nameOr = (check: Check): z.ZodType<string> =>
  validatedString((value) => (/^[a-z][a-z0-9-]*$/.test(value) ? undefined : check(value)));

export const nameOrIpSchema = nameOr(faultOfAddress);

const EVERYONE = ["0.0.0.0/0", "::/0"];

function faultOfSource(value: string): FaultAndRemedy | undefined {
  if (EVERYONE.includes(value)) return undefined;
  const fault = mayHavePrefix(value);
  if (fault === undefined || validateSingleAddress(value)) return fault;
  if (/^(\*|0\.0\.0\.0|::|0\/0)$/.test(value)) {
    return { what: "is not a network", remedy: 'for everyone, write 0.0.0.0/0 and "::/0"' };
  }
  if (looksLikeIPv6(value) || /^\d+(\.\d+){3}(\/|$)/.test(value)) return fault;
  const remedy = "write the name of a nat network, an address, or a network such as 192.0.2.0/24";
  return { what: "is not a name, an address or a network", remedy };
}

/** A name, a network or one address. */
export const peerSchema = spelled(nameOr(faultOfSource), { clean: cleanCidr, separator: /[\s,]+/ });

/** The canonical form of an item of `allowFrom`. One address becomes a network. */
export const normalizeAllowFrom = (value: string): string =>
  canonicalIp(isIp(value) ? `${value}/${cidrBits(value)}` : value);
