/** `renamedFrom`: the old name must be unused, and only one object may be renamed from it. Pure. */
import type { SiteDraft, VmDraft } from "./draft";
import type { Issue } from "./parse/issues";
import { duplicates } from "./uniqueness";
import type { Value } from "./parse/value";

interface Renamed {
  name: string;
  renamedFrom: Value<string>;
}

export function checkRenames(site: SiteDraft): Issue[] {
  return [
    ...checkKind("VM", site.vms),
    ...checkKind("hypervisor", site.hypervisors),
    ...site.vms.flatMap((vm) => checkImport(site, vm)),
  ];
}

/**
 * Refuses `import: true` together with a rename. The engine imports a resource under its new id,
 * but knows it under the old one.
 */
function checkImport({ hypervisors }: SiteDraft, vm: VmDraft): Issue[] {
  if (!vm.import) return [];
  const host = hypervisors.find(({ name }) => name === vm.hypervisor.value);
  const renamed = [
    { of: vm.renamedFrom, what: "a VM with import: true cannot be renamed" },
    { of: host?.renamedFrom, what: `${vm.name} has import: true, so its host cannot be renamed` },
  ];
  return renamed.flatMap(({ of, what }): Issue[] => {
    if (of?.value === undefined) return [];
    const remedy = "remove import first, and run up; if the rename is done, remove renamedFrom";
    return [{ path: of.path, code: "rename", what, remedy }];
  });
}

function checkKind(kind: string, all: readonly Renamed[]): Issue[] {
  const names = all.map(({ name }) => name);
  const claims = all.flatMap(({ name, renamedFrom: { path, value } }) =>
    value === undefined || value === name ? [] : [{ path, value, what: `the old name ${value}` }],
  );
  return [
    ...all.flatMap((one) => checkOldName(kind, one, names)),
    ...duplicates(claims, "keep one of the two"),
  ];
}

function checkOldName(
  kind: string,
  { name, renamedFrom: { path, value } }: Renamed,
  names: readonly string[],
): Issue[] {
  if (value === name) {
    const what = "is the present name";
    return [{ path, code: "rename", what, remedy: "set the previous name, or remove it" }];
  }
  if (value === undefined || !names.includes(value)) return [];
  const what = `the ${kind} ${value} is still in the site`;
  const remedy = `remove ${value} if ${name} replaces it; else remove renamedFrom`;
  return [{ path, code: "rename", what, remedy }];
}
