/** The addresses of a VM, which no other machine may have at the same time. Pure. */
import { z } from "zod";
import type { VmWants } from "../../contract/resources/vm";

/** As the record of a VM has them. One that is not known is absent, as in older records. */
export const recordedAddresses = z.object({
  address: z.string().optional(),
  mac: z.string().optional(),
  vsockCid: z.string().optional(),
});
export type Addresses = z.infer<typeof recordedAddresses>;

type Kind = keyof Addresses;
const KEYS = recordedAddresses.keyof().options;

/** The name in messages, and where the address is unique. All hosts share the network. */
const KINDS: Record<Kind, { name: string; scope: "network" | "host" }> = {
  address: { name: "address", scope: "network" },
  mac: { name: "MAC", scope: "network" },
  vsockCid: { name: "vsock CID", scope: "host" },
};

/** The known addresses among the inputs of a VM. */
export function addressesOf(
  vm: Partial<Record<Kind, string | number | undefined>>,
): Partial<Record<Kind, string>> {
  const texts = KEYS.map((key) => [key, String(vm[key] ?? "")] as const);
  return Object.fromEntries(texts.filter(([, text]) => text !== ""));
}

export const wantedAddresses = (vm: VmWants): Addresses => addressesOf({ ...vm, address: vm.ip });

/** The addresses of `own` that another VM has too: `MAC 02:00:00:00:00:31`. */
export function commonAddresses(own: Addresses, theirs: Addresses, isSameHost: boolean): string[] {
  return KEYS.flatMap((key) => {
    const { name, scope } = KINDS[key];
    const text = own[key];
    if (text === undefined || (scope === "host" && !isSameHost)) return [];
    return text.toLowerCase() === theirs[key]?.toLowerCase() ? [`${name} ${text}`] : [];
  });
}
