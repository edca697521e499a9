/** The MACs of VMs that state none: components/macs.ts. Pure. */
import { createHash } from "node:crypto";

interface Vm {
  name: string;
  renamedFrom: string | undefined;
  /** Undefined if the site states none. */
  stated: string | undefined;
}

/**
 * VM -> MAC, for the VMs that state none. A VM keeps the MAC that `recorded` has for its name, or
 * else for its previous name. Any other VM gets one that is neither stated nor recorded. `scope`
 * tells sites apart that have the same names.
 */
export function deriveMacs(
  vms: readonly Vm[],
  scope = "",
  recorded: ReadonlyMap<string, string> = new Map(),
): Map<string, string> {
  const taken = new Set([...vms.flatMap(({ stated }) => stated ?? []), ...recorded.values()]);
  const kept = new Set<string>();
  const macOf = ({ name, renamedFrom = name }: Vm): string => {
    const last = recorded.get(name) ?? recorded.get(renamedFrom);
    // An interrupted rename leaves one MAC under two names.
    if (last !== undefined && !kept.has(last)) return last;
    for (let attempt = 0; ; attempt++) {
      const mac = hashedMac(JSON.stringify([scope, renamedFrom, attempt]));
      if (!taken.has(mac)) return mac;
    }
  };
  const macs = new Map<string, string>();
  for (const vm of vms.filter(({ stated }) => stated === undefined)) {
    const mac = macOf(vm);
    macs.set(vm.name, mac);
    taken.add(mac);
    kept.add(mac);
  }
  return macs;
}

/** 02 means locally administered and unicast. */
function hashedMac(text: string): string {
  const bytes = createHash("sha256").update(text).digest().subarray(0, 5);
  return [2, ...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(":");
}
