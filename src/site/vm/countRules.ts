/** Rules about the entries of `vms` that have `count`. Pure. */
import { singleIpSchema } from "../network/scalars";
import { issueIfKeySet } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { read } from "../parse/keys";
import { MAX_NAME_LENGTH } from "../parse/scalars";
import type { VmDraft } from "./resolve";
import { VM_COUNT_KEYS } from "./schema";

/**
 * `issues` with those of the entries with `count`. Such an entry has each fault once, for its first
 * VM. If it has a key that it cannot have, its other issues are mostly consequences.
 */
export function addVmCountIssues(vms: readonly VmDraft[], issues: readonly Issue[]): Issue[] {
  const counted = vms.filter(({ origin }) => origin.number !== undefined);
  const own = counted.flatMap(checkMember);
  const refused = new Set(own.map(({ path }) => path[1]));
  const entries = new Set(counted.map(({ origin }) => origin.place.path[1]));
  const seen = new Set<string>();
  const isFirst = ({ path, code, remedy }: Issue): boolean => {
    if (path[0] !== "vms" || !entries.has(path[1])) return true;
    const id = JSON.stringify([path, code, remedy.replace(/[\da-f]/g, "")]);
    return !seen.has(id) && seen.add(id).has(id);
  };
  const others = issues.filter(({ path }) => path[0] !== "vms" || !refused.has(path[1]));
  return [...own, ...others].filter(isFirst);
}

function checkMember(vm: VmDraft): Issue[] {
  const { name, volumes, origin } = vm;
  const { count } = read(VM_COUNT_KEYS, origin.place);
  const keys = [
    vm.mac,
    vm.hostName,
    vm.vsockCid,
    vm.pciDevices,
    vm.import,
    vm.renamedFrom,
    ...volumes.flatMap(({ image, wipe }) => [image, wipe]),
  ];
  const issues = keys.flatMap((one) =>
    issueIfKeySet(
      { ...one, statedAt: one.path },
      "is for one VM, but this entry has count",
      `remove it${one.statedAt[0] === "profiles" ? " from the profile" : ""}. To set it for one ` +
        "VM, list its number in without, and give it an entry of its own",
    ),
  );
  if (name.length > MAX_NAME_LENGTH) {
    const what = `the name ${name} has more than ${MAX_NAME_LENGTH} characters`;
    issues.push(...issueIfKeySet(count, what, "shorten the name of the entry"));
  }
  const reserved = origin.card.ips.find((ip) => !singleIpSchema.safeParse(ip).success);
  if (reserved === undefined) return issues;
  return [...issues, ...issueIfKeySet(count, `${name} gets the reserved ${reserved}`, "lower it")];
}
