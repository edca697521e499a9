/** Parses what scripts/hosts/system-login.sh prints about the provider's own session. Pure. */

export interface HostAddressFact {
  address: string;
  device: string;
  /** From DHCP or from a router's advertisement. */
  isDynamic: boolean;
}

export interface SshSessionFacts {
  /** As the host sees them, so behind NAT and jump hosts. Absent if its SSH server does not say. */
  connection?: { client: string; address: string; port: number };
  /** The host's route to the client. */
  route?: { device: string; hasGateway: boolean; isAdvertised: boolean };
  addresses: HostAddressFact[];
  user: string;
  /** The running system declares the user. */
  isDeclared: boolean;
  /** The lines of the user's ~/.ssh/authorized_keys. */
  homeKeys: string[];
}

/** Parses how the provider's session reaches the host, and which user it has. */
export function parseSshSessionFacts(lines: readonly string[]): SshSessionFacts {
  const of = (kind: string): string[] =>
    lines.filter((line) => line.startsWith(`${kind}\t`)).map((line) => line.slice(kind.length + 1));
  const connection = parseConnection(of("connection")[0] ?? "");
  const route = parseRoute(of("route")[0] ?? "");
  return {
    ...(connection && { connection }),
    ...(route && { route }),
    addresses: of("address").flatMap(parseAddress),
    user: of("user")[0] ?? "root",
    isDeclared: lines.includes("declared"),
    homeKeys: of("key"),
  };
}

/** `CLIENT PORT SERVER PORT`. A link-local address ends with `%INTERFACE`. */
function parseConnection(line: string): SshSessionFacts["connection"] {
  const [, client, address, port] =
    /^([\da-f.:]+)(?:%\S+)? \d+ ([\da-f.:]+)(?:%\S+)? (\d+)$/.exec(line) ?? [];
  if (client === undefined || address === undefined) return undefined;
  return { client, address, port: Number(port) };
}

/** `192.0.2.7 via 198.51.100.1 dev eno1 src 198.51.100.7 uid 0` */
function parseRoute(line: string): SshSessionFacts["route"] {
  const device = / dev (\S+)/.exec(line)?.[1];
  if (device === undefined) return undefined;
  return { device, hasGateway: line.includes(" via "), isAdvertised: line.includes(" proto ra ") };
}

/** `2: eno1    inet 192.0.2.11/24 brd 192.0.2.255 scope global dynamic eno1` */
function parseAddress(line: string): HostAddressFact[] {
  const [, device, address] = /^\d+: (\S+) +inet6? ([\da-f.:]+)/.exec(line) ?? [];
  if (device === undefined || address === undefined) return [];
  return [{ address, device, isDynamic: line.includes(" dynamic ") }];
}
