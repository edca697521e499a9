/** How a host connects its VMs. */
import type { Address, Link } from "./facts";

export interface Nat {
  /** Its name in the site. */
  name: string;
  cidr: string;
}

/** The place of one host in a LAN. */
export interface Uplink {
  /** With its first address. */
  network: string;
  /** The link that has the host's address now. */
  link: Link;
  address: Address;
  /** `link`, or its port if it is a bridge. */
  nic: Link;
  bridge: string;
  gateway: string | undefined;
  /**
   * The host has no LAN. `network` and `bridge` are then those of this nat network. In an
   * import, it can be a named network of another kind.
   */
  nat?: Nat;
}
