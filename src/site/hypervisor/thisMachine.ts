/** A workstation can be its own hypervisor. Pure. */
import { isIp, specialIpRange } from "../../contract/ip";

/** Whether this SSH endpoint is on the machine that runs Pulumi. */
export const isLocalEndpoint = ({ address, jump }: { address: string; jump?: unknown }): boolean =>
  jump === undefined &&
  (address === "localhost" || (isIp(address) && specialIpRange(address) === "loopback"));
