/** The addresses of a VM, which no other machine may have at the same time. Pure. */
import { z } from "zod";
import { ipOfCidr } from "../contract/ip";
import { vmNicSchema } from "../contract/resources/network";
import type { VmNic } from "../contract/resources/network";
import type { VmWants } from "../contract/resources/vm";

/** The addresses in the record of a VM. An unknown one is absent, as in older records. */
export const vmAddressesSchema = z.object({
  address: z.string().optional(),
  mac: z.string().optional(),
  vsockCid: z.string().optional(),
  card: vmNicSchema.optional(),
});
export type Addresses = z.infer<typeof vmAddressesSchema>;

const KEYS = ["address", "mac", "vsockCid"] as const;
type Kind = (typeof KEYS)[number];

/** The name in messages, and where the address is unique. A nat network ends at its host. */
const KINDS: Record<Kind, { name: string; scope: "network" | "host" }> = {
  address: { name: "address", scope: "network" },
  mac: { name: "MAC", scope: "network" },
  vsockCid: { name: "vsock CID", scope: "host" },
};

/** The known addresses among the inputs of a VM. */
export function vmAddresses(
  vm: Partial<Record<Kind, string | number | undefined>> & { card?: VmNic | undefined },
): Partial<Record<Kind, string>> & { card?: VmNic } {
  const texts = KEYS.map((key) => [key, String(vm[key] ?? "")] as const);
  const known = Object.fromEntries(texts.filter(([, text]) => text !== ""));
  return { ...known, ...(vm.card && { card: vm.card }) };
}

export const wantedVmAddresses = (vm: VmWants): Addresses => vmAddresses({ ...vm, address: vm.ip });

/** The addresses of `own` that another VM has too: `MAC 02:00:00:00:00:31`. */
export function addressConflicts(own: Addresses, theirs: Addresses, isSameHost: boolean): string[] {
  const isPrivate = [own, theirs].some(({ card }) => card?.network?.kind === "nat");
  return KEYS.flatMap((key) => {
    const { name, scope } = KINDS[key];
    if ((scope === "host" || isPrivate) && !isSameHost) return [];
    const used = valuesOf(theirs, key).map((text) => text.toLowerCase());
    const common = valuesOf(own, key).filter((text) => used.includes(text.toLowerCase()));
    return common.map((text) => `${name} ${text}`);
  });
}

function valuesOf(addresses: Addresses, key: Kind): string[] {
  const further = key === "address" ? (addresses.card?.addresses ?? []).map(ipOfCidr) : [];
  return [...new Set([addresses[key] ?? [], further].flat())];
}
