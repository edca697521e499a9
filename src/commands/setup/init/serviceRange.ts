/** Chooses the range of `cluster.loadBalancer`. Pure. */
import { consecutiveAddresses, ipv4ToInt } from "../../../contract/ip";

/** Enough for a gateway and some other Services. */
export const FEW_SERVICE_ADDRESSES = 4;

/**
 * At most `most` consecutive addresses of `free`, which is in the order of `candidates`. Half of
 * them stay free for later VMs. A few high addresses are better than many low ones, which a DHCP
 * server is more likely to give out.
 */
export function chooseServiceRange(free: readonly string[], most: number): string[] {
  const size = Math.min(most, Math.ceil(free.length / 2));
  const runs = consecutiveAddresses(free);
  const isHigh = ([first = ""]: string[]): boolean => ipv4ToInt(first) >= ipv4ToInt(free[0] ?? "");
  const run =
    runs.filter(isHigh).find(({ length }) => length >= size) ??
    runs.find(({ length }) => length >= FEW_SERVICE_ADDRESSES) ??
    runs.toSorted((a, b) => b.length - a.length)[0];
  return run?.slice(0, size) ?? [];
}
