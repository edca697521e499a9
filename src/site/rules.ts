/** The rules that look at several values together. Pure: a draft in, issues out. */
import { ipOfCidr, canonicalIp, isIp, isLinkLocal } from "../contract/ip";
import { checkClusterRules } from "./cluster/rules";
import { checkGitOpsRules } from "./gitops/rules";
import { checkHypervisorRules } from "./hypervisor/rules";
import { checkNetworkRules } from "./network/rules";
import type { SiteOutline, VmOutline } from "./outline";
import { mustBeUnique, duplicateIssues } from "./parse/issues";
import type { UniqueValue, Issue, Path } from "./parse/issues";
import { checkRequiredKeys } from "./parse/value";
import type { DraftValue } from "./parse/value";
import type { SiteDraft } from "./resolve";
import { addVmCountIssues } from "./vm/countRules";
import {
  checkPciUsers,
  checkUniqueDisksAndMounts,
  checkVmHardware,
  checkVmRules,
} from "./vm/rules";

/**
 * Every issue that the schema cannot see, each once: a profile's issue is found in each VM.
 * `refused`: the keys that this site cannot have. They hide the other issues, which would ask for
 * more of such keys, as a mac for an import.
 */
export function checkSiteRules(draft: SiteDraft, refused: readonly Issue[]): Issue[] {
  // kw10 comes after kw9 here, so that an entry has the fault of its lowest number.
  const vms = draft.vms.toSorted((a, b) => (a.origin.number ?? 0) - (b.origin.number ?? 0));
  const site = { ...draft, vms };
  const all = [
    ...checkRequiredKeys(site),
    ...checkFlake(site),
    ...site.origin.countIssues,
    ...checkHypervisorRules(site),
    ...site.vms.flatMap((vm) => checkVmRules(site, vm)),
    ...checkNetworkRules(site),
    ...checkSiteIdentities(site),
    ...checkVmHardware(site.vms),
    ...checkClusterRules(site),
    ...checkGitOpsRules(site),
  ];
  const issues = refused.length > 0 ? refused : addVmCountIssues(site.vms, all);
  return [...new Map(issues.map((one) => [JSON.stringify([one.path, one.what]), one])).values()];
}

function checkFlake({ flake: { path, value }, origin }: SiteDraft): Issue[] {
  if (value === undefined || !origin.looksLikeDirectory) return [];
  const what = `Nix looks up ${value} in its registry, not beside this file`;
  return [{ path, code: "malformed", what, remedy: `write ./${value}` }];
}

/** Checks what identifies the machines and their parts: names, former names and addresses. */
export function checkSiteIdentities(site: SiteOutline): Issue[] {
  return [
    ...checkUniqueness(site),
    ...checkPciUsers(site.vms),
    ...checkRenames("VM", site.vms),
    ...checkRenames("hypervisor", site.hypervisors),
    ...site.vms.flatMap((vm) => checkImport(site, vm)),
  ];
}

function checkUniqueness(site: SiteOutline): Issue[] {
  const { hypervisors, vms } = site;
  const onHost = (vm: VmOutline): string => `${vm.hypervisor.value ?? ""} `;
  const hasHost = vms.filter((vm) => vm.hypervisor.value !== undefined);
  const hostNames = hypervisors.map(({ origin: { path }, name }) => ({
    path,
    value: name,
    what: `host name ${name}`,
  }));
  return [
    ...duplicateIssues(endpoints(site), "give each hypervisor its own address"),
    ...duplicateIssues(addresses(site), "give each its own address"),
    ...duplicateIssues(
      vms.flatMap((vm) => mustBeUnique(vm.mac, "MAC")),
      "give each VM its own MAC",
    ),
    ...duplicateIssues(
      hasHost.flatMap((vm) => mustBeUnique(vm.vsockCid, "vsock CID", onHost(vm))),
      "give each VM of a hypervisor its own vsock CID",
    ),
    ...duplicateIssues(
      [...hostNames, ...vms.flatMap((vm) => mustBeUnique(vm.hostName, "host name"))],
      "give each machine its own host name",
    ),
    ...duplicateIssues(
      hasHost.flatMap((vm) =>
        vm.volumes.flatMap(({ image }) => mustBeUnique(image, "image", onHost(vm))),
      ),
      "give each volume its own image",
    ),
    ...duplicateIssues(vms.flatMap(resourceNames), "rename the volume"),
    ...vms.flatMap(checkUniqueDisksAndMounts),
  ];
}

function endpoints({ hypervisors }: SiteOutline): UniqueValue[] {
  return hypervisors.flatMap(({ endpoint: { address, port, origin } }) => {
    const { jumpHost } = origin;
    if (address.value === undefined || port.value === undefined || jumpHost.isFaulty) return [];
    const at = `${address.value}:${port.value}`;
    const value = `${at} ${jumpHost.value ?? ""}`.trim();
    return [{ path: address.path, value, what: `SSH address ${value}` }];
  });
}

/** The IP addresses of hypervisors, gateways and VMs in the VMs' networks. */
function addresses({ hypervisors, vms, origin }: SiteOutline): UniqueValue[] {
  const claims = (path: Path, all: readonly string[] = []): UniqueValue[] =>
    all.flatMap((one) => mustBeUnique({ path, value: ipOfCidr(one) }, "address"));
  const ofNat = origin.networks.flatMap(({ kind, place, gateways }) =>
    kind.value === "nat" ? claims(place.path, gateways) : [],
  );
  const hostIps = [
    ...hypervisors.flatMap(({ hostIp, origin: { networks } }) => [
      ...claims(hostIp.path, networks.addresses),
      ...networks.own.flatMap((one) => claims(one.hostIp.path, one.hostIp.value)),
    ]),
    // Networks that overlap have their own issue.
    ...new Map(ofNat.map((one) => [one.value, one])).values(),
  ];
  const ofVms = vms.flatMap(({ ip, origin: { card } }) => claims(ip.path, card.ips));
  const isAmong = (all: UniqueValue[], value: string): boolean =>
    all.some((one) => one.value === value);
  // Hypervisors behind different jump hosts may share an SSH address. No VM may have it.
  const reached = hypervisors.flatMap(({ endpoint: { address } }) => {
    const value = canonicalIp(address.value ?? "");
    const isOfVm = isIp(value) && isAmong(ofVms, value) && !isAmong(hostIps, value);
    return isOfVm ? claims(address.path, [value]) : [];
  });
  // A VM may be the gateway of other VMs, but neither its own nor that of a host that routes it.
  const own = vms.flatMap(({ hypervisor, origin: { card } }) => {
    const host = hypervisors.find(({ name }) => name === hypervisor.value);
    const ofHost = card.named?.kind.value === "routed" ? host?.origin.networks.gateways : [];
    const used = [...(card.gateways.value ?? []), ...(ofHost ?? [])];
    return used.filter((one) => card.ips.includes(one) && !isLinkLocal(one));
  });
  const gateways = [...new Set(own)].filter((value) => !isAmong(hostIps, value));
  return [...hostIps, ...reached, ...claims(["network", "gateway"], gateways), ...ofVms];
}

/** Pulumi knows a volume as `<vm>-<volume>`, also with the previous name of its VM. */
function resourceNames({ name, renamedFrom, volumes }: VmOutline): UniqueValue[] {
  return volumes.flatMap((volume) =>
    [name, renamedFrom.value ?? []].flat().map((vm) => {
      const value = `${vm}-${volume.name}`;
      return { path: volume.origin.path, value, what: `the resource name ${value} of the volume` };
    }),
  );
}

interface Renamed {
  name: string;
  renamedFrom: DraftValue<string>;
}

/** The old name must be unused, and only one object may be renamed from it. */
function checkRenames(kind: string, all: readonly Renamed[]): Issue[] {
  const names = all.map(({ name }) => name);
  const claims = all.flatMap(({ name, renamedFrom: { path, value } }) =>
    value === undefined || value === name ? [] : [{ path, value, what: `the old name ${value}` }],
  );
  return [
    ...all.flatMap((one) => checkOldName(kind, one, names)),
    ...duplicateIssues(claims, "keep one of the two"),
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

/**
 * Refuses `import: true` together with a rename. The engine imports a resource under its new id,
 * but knows it under the old one.
 */
function checkImport({ hypervisors }: SiteOutline, vm: VmOutline): Issue[] {
  if (vm.import.value !== true) return [];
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
