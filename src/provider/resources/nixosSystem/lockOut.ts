/**
 * What a new system takes away from the provider's login. Only what is certain counts: the rollback
 * covers the rest. Pure.
 */
import { isIP, isIPv6 } from "node:net";
import { cidrHas } from "../../../contract/ip";
import type {
  SystemAccess,
  NixosSshLogins,
  SystemNetwork,
} from "../../../contract/resources/systemAccess";
import type { SshSessionFacts } from "../../../clients/host/facts/loginFacts";
import { DOCS } from "../../../contract/manual";
import type { HostFinding } from "../hypervisor/checks";

export interface Session extends SshSessionFacts {
  /** Bridge -> its ports, as the host has them now. */
  bridges: ReadonlyMap<string, { ports: readonly string[] }>;
  /** The keys that the provider can log in with, in base64. */
  ownKeys: readonly string[];
}

export function findSshLockOuts({ network, login }: SystemAccess, session: Session): HostFinding[] {
  return [
    ...(network === undefined
      ? []
      : [lostAddress(network, session) ?? lostRoute(network, session)]),
    ...(login === undefined ? [] : [lostPort(login, session), lostLogin(login, session)]),
  ].filter((finding) => finding !== undefined);
}

/** The system configures cards. Other programs configure VPNs, tunnels and the loopback device. */
const CARD = /^(en|eth|bond|team)/;

function lostAddress(network: SystemNetwork, session: Session): HostFinding | undefined {
  const { address = "" } = session.connection ?? {};
  const now = session.addresses.find((one) => one.address === address);
  if (now === undefined || network.addresses.some((one) => isSame(one, address))) return undefined;
  const { bridge, card } = network;
  const what = `the provider reaches the host at ${address} on ${now.device}`;
  const configured = network.interfaces?.find(({ name }) => name === now.device);
  if (configured !== undefined) {
    if (isAutomatic(now) || (now.isDynamic && configured.dhcp)) return undefined;
    return {
      what: `${what}, and the new system has only ${list(network.addresses)}`,
      remedy: `Add ${address} with its prefix length to a hostIp of the hypervisor.`,
    };
  }
  if (!isBridged(now.device, network, session)) {
    if (!CARD.test(now.device) || network.dhcpOnOthers || isAutomatic(now)) return undefined;
    return {
      what: `${what}, and the new system has neither this address nor DHCP`,
      remedy: `Add it in the module of the hypervisor: networking.interfaces.${now.device}.`,
    };
  }
  if (now.device === bridge && staysOnBridge(now, network, session)) return undefined;
  const left = list(network.addresses);
  const keep =
    "keep the address in the module of the hypervisor: " +
    `systemd.network.networks."10-${bridge}".address = [ "${address}/PREFIX" ];`;
  return {
    what: `${what}, and the new system puts ${card} into ${bridge}, and has only ${left}`,
    remedy:
      (isIPv6(address) ? "Use" : `Set hostIp to ${address} with its prefix length, or use`) +
      ` another card as nic, or ${keep} To change the address, see ` +
      `${DOCS}/hosts.md#change-the-address-of-a-host.`,
  };
}

type Address = Session["addresses"][number];

/** An IPv6 address that an interface makes from its MAC. A new bridge has another MAC. */
const isAutomatic = ({ address, isDynamic }: Address): boolean =>
  isIPv6(address) && (isDynamic || cidrHas("fe80::/10", address));

function staysOnBridge(now: Address, network: SystemNetwork, session: Session): boolean {
  if (isAutomatic(now) || (now.isDynamic && network.dhcpOnBridge)) return true;
  // If only the site is known, a module may add the address. It does if the bridge has both now.
  const isThere = (cidr: string): boolean =>
    session.addresses.some(({ address }) => isSame(cidr, address));
  return network.routes === undefined && network.addresses.every(isThere);
}

function lostRoute(network: SystemNetwork, session: Session): HostFinding | undefined {
  const { connection, route } = session;
  if (connection === undefined || route === undefined || network.routes === undefined) {
    return undefined;
  }
  const { client } = connection;
  const reached = [...network.addresses, ...network.routes, "fe80::/10"];
  if (route.isAdvertised || reached.some((cidr) => cidrHas(cidr, client))) return undefined;
  const what = `the provider's logins come from ${client}, and the new system has no route there`;
  const configured = network.interfaces?.find(({ name }) => name === route.device);
  if (configured !== undefined) {
    return configured.dhcp
      ? undefined
      : { what, remedy: "Set gateway of the hypervisor in the site." };
  }
  const isOnBridge = isBridged(route.device, network, session);
  const isStatic = isOnBridge
    ? !network.dhcpOnBridge
    : route.hasGateway && CARD.test(route.device) && !network.dhcpOnOthers;
  if (!isStatic) return undefined;
  const option = isIPv6(client) ? "networking.defaultGateway6" : "networking.defaultGateway";
  return {
    what,
    remedy:
      isOnBridge && !isIPv6(client)
        ? "Set microvm-bridge.gateway in the module of the hypervisor. The template takes it " +
          "from network.gateway of the site."
        : `Set ${option} in the module of the hypervisor, with the interface ` +
          `${isOnBridge ? network.bridge : route.device}.`,
  };
}

/** The card, the bridge, or an earlier bridge of the card, which the switch removes. */
function isBridged(device: string, { bridge, card }: SystemNetwork, { bridges }: Session): boolean {
  return device === card || device === bridge || bridges.get(device)?.ports.includes(card) === true;
}

function lostPort({ listeners }: NixosSshLogins, { connection }: Session): HostFinding | undefined {
  if (listeners.length === 0) {
    const remedy = "Set services.openssh.enable = true in a module of the hypervisor.";
    return { what: "the new system has no SSH server", remedy };
  }
  if (connection === undefined) return undefined;
  const { address, port } = connection;
  const atPort = listeners.filter((one) => one.port === port);
  if (atPort.length === 0) {
    return {
      what: `the provider logs in at port ${port}, where the new sshd does not listen`,
      remedy: `Add ${port} to services.openssh.ports in a module of the hypervisor.`,
    };
  }
  if (atPort.some((one) => listensAt(one.address.replace(/^\[|\]$/g, ""), address))) {
    return undefined;
  }
  return {
    what: `the provider logs in at ${address}, where the new sshd does not listen`,
    remedy: "Add it to services.openssh.listenAddresses in a module of the hypervisor.",
  };
}

/** A name may resolve to any address. */
const listensAt = (listener: string, address: string): boolean =>
  isIP(listener) === 0 ||
  listener === (isIPv6(address) ? "::" : "0.0.0.0") ||
  isSame(listener, address);

function lostLogin(login: NixosSshLogins, session: Session): HostFinding | undefined {
  const { user, isDeclared, homeKeys, ownKeys } = session;
  const as = `the provider logs in as ${user}`;
  const declared = login.users.find(({ name }) => name === user);
  if (declared === undefined && (isDeclared || !login.mutableUsers)) {
    return {
      what: `${as}, and the new system removes this user`,
      remedy: `Declare users.users.${user} in a module of the hypervisor, or set ssh.user to root.`,
    };
  }
  if (user === "root" && !login.allowsRoot) {
    return {
      what: `${as}, which the new sshd forbids`,
      remedy: 'Set services.openssh.settings.PermitRootLogin = "prohibit-password".',
    };
  }
  if (user !== "root" && !login.allowsSudo) {
    return {
      what: `${as}, and sudo of the new system requires a password`,
      remedy: `Put ${user} into the group wheel, and set security.sudo.wheelNeedsPassword = false.`,
    };
  }
  const lines = [...(declared?.keys ?? []), ...(login.readsHome ? homeKeys : [])];
  if (login.hasOtherKeys || lines.some((line) => accepts(line, ownKeys))) return undefined;
  return {
    what: `${as}, and the new system accepts none of its keys for this user`,
    remedy:
      `Add your public key to users.users.${user}.openssh.authorizedKeys.keys. For root, the ` +
      "template takes these keys from ssh.operatorKeys of the site.",
  };
}

/** `line` is one of authorized_keys. A certificate authority may have signed any key. */
function accepts(line: string, keys: readonly string[]): boolean {
  if (line.trimStart().startsWith("#")) return false;
  return line.includes("cert-authority") || line.split(/\s+/).some((word) => keys.includes(word));
}

const list = (addresses: readonly string[]): string => addresses.join(", ") || "no address";

/** Whether `cidr` has this address, in any spelling. */
const isSame = (cidr: string, address: string): boolean =>
  cidrHas(cidr.replace(/\/.*/, ""), address);
