/** A workstation can be its own hypervisor. Pure. */
import { isIp, rangeOf } from "../../contract/ip";

/** Whether this SSH endpoint is on the machine that runs Pulumi. */
export const isThisMachine = ({ address, jump }: { address: string; jump?: unknown }): boolean =>
  jump === undefined &&
  (address === "localhost" || (isIp(address) && rangeOf(address) === "loopback"));
