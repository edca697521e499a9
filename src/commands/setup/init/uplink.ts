/** How a host connects its VMs. */
import type { LinkAddress, HostLink } from "./facts";

export interface NatNetwork {
  name: string;
  cidr: string;
}

/** The place of one host in a LAN. */
export interface HostUplink {
  /** With its first address. */
  network: string;
  /** The link that has the host's address now. */
  link: HostLink;
  address: LinkAddress;
  /** `link`, or its port if it is a bridge. */
  nic: HostLink;
  bridge: string;
  gateway: string | undefined;
  /**
   * The host has no LAN. `network` and `bridge` are then those of this nat network. In an
   * import, it can be a named network of another kind.
   */
  nat?: NatNetwork;
}
