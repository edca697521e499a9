/** What must be unique in a site or in a VM: addresses, names, images, mount points. Pure. */
import { MAX_SERIAL, volumeSerial } from "../contract/names";
import type { SiteDraft, VmDraft } from "./draft";
import type { Issue, Path } from "./parse/issues";
import { parseIp } from "./parse/network";
import type { Value } from "./parse/value";

export interface Claim {
  path: Path;
  /** Equal values are a conflict. */
  value: string;
  what: string;
}

/** Reports each value that is claimed more than once. The issue names the first claim. */
export function duplicates(claims: readonly Claim[], remedy: string): Issue[] {
  const owners = new Map<string, Claim>();
  return claims.flatMap(({ path, value, what }): Issue[] => {
    const owner = owners.get(value);
    if (owner === undefined) {
      owners.set(value, { path, value, what });
      return [];
    }
    const used = `${what} is already used by ${ownerName(owner.path, path)}`;
    return [{ path, code: "not-unique", what: used, remedy }];
  });
}

/**
 * The entry that has the first claim. If both claims are in the same entry, the part of that entry,
 * such as `volumes.var`.
 */
function ownerName(owner: Path, claim: Path): string {
  const isSame = owner[0] === claim[0] && owner[1] === claim[1];
  return owner.slice(isSame ? 2 : 0, isSame ? 4 : 2).join(".");
}

function claim({ path, value }: Value<string | number>, what: string, scope = ""): Claim[] {
  if (value === undefined) return [];
  return [{ path, value: `${scope}${value}`, what: `${what} ${value}` }];
}

export function checkUniqueness(site: SiteDraft): Issue[] {
  const { hypervisors, vms } = site;
  const onHost = (vm: VmDraft): string => `${vm.hypervisor.value ?? ""} `;
  const hasHost = vms.filter((vm) => vm.hypervisor.value !== undefined);
  const hostNames = hypervisors.map(({ path, name }) => ({
    path,
    value: name,
    what: `host name ${name}`,
  }));
  return [
    ...duplicates(endpoints(site), "give each hypervisor its own address"),
    ...duplicates(addresses(site), "give each its own address"),
    ...duplicates(
      vms.flatMap((vm) => claim(vm.mac, "MAC")),
      "give each VM its own MAC",
    ),
    ...duplicates(
      hasHost.flatMap((vm) => claim(vm.vsockCid, "vsock CID", onHost(vm))),
      "give each VM of a hypervisor its own vsock CID",
    ),
    ...duplicates(
      [...hostNames, ...vms.flatMap((vm) => claim(vm.hostName, "host name"))],
      "give each machine its own host name",
    ),
    ...duplicates(
      hasHost.flatMap((vm) => vm.volumes.flatMap(({ image }) => claim(image, "image", onHost(vm)))),
      "give each volume its own image",
    ),
    ...duplicates(resourceNames(vms), "rename the volume"),
    ...vms.flatMap(checkGuest),
  ];
}

function endpoints({ hypervisors }: SiteDraft): Claim[] {
  return hypervisors.flatMap(({ endpoint: { address, port, jumpHost } }) => {
    if (address.value === undefined || port.value === undefined || jumpHost.isFaulty) return [];
    const at = `${address.value}:${port.value}`;
    const value = `${at} ${jumpHost.value ?? ""}`.trim();
    return [{ path: address.path, value, what: `SSH address ${value}` }];
  });
}

/** The IP addresses of hypervisors, gateways and VMs in the VMs' networks. */
function addresses({ hypervisors, vms }: SiteDraft): Claim[] {
  const hostIps = hypervisors.flatMap(({ hostIp }) =>
    hostIp.value === undefined
      ? []
      : claim({ ...hostIp, value: hostIp.value.split("/")[0] ?? "" }, "address"),
  );
  const isHostIp = (value: string | undefined): boolean =>
    hostIps.some((host) => host.value === value);
  // Hypervisors behind different jump hosts may share an SSH address. No VM may have it.
  const reached = hypervisors.flatMap(({ endpoint: { address } }) => {
    const isVm = vms.some(({ ip }) => ip.value !== undefined && ip.value === address.value);
    const isIp = parseIp(address.value ?? "") !== undefined;
    return isVm && isIp && !isHostIp(address.value) ? claim(address, "address") : [];
  });
  // A VM may be the gateway of other VMs, but not its own.
  const own = vms.filter(({ ip, gateway }) => ip.value === gateway.value);
  const gateways = [...new Set(own.flatMap(({ gateway }) => gateway.value ?? []))]
    .filter((value) => !isHostIp(value))
    .map((value) => ({ path: ["network", "gateway"], value, what: `address ${value}` }));
  return [...hostIps, ...reached, ...gateways, ...vms.flatMap(({ ip }) => claim(ip, "address"))];
}

/** Pulumi knows a volume as `<vm>-<volume>`. */
function resourceNames(vms: readonly VmDraft[]): Claim[] {
  return vms.flatMap(({ volumes }) =>
    volumes.flatMap(({ path, resourceNames: names }) =>
      names.map((value) => ({
        path,
        value,
        what: `the resource name ${value} of the volume`,
      })),
    ),
  );
}

/**
 * Checks values that must be unique within one guest: those by which it finds its disks, and mount
 * points.
 */
function checkGuest({ volumes, shares }: VmDraft): Issue[] {
  const formatted = volumes.filter(({ fsType }) => fsType !== "none");
  const serials = volumes.map(({ path, name }) => {
    const serial = volumeSerial(name);
    return { path, value: serial, what: `serial number ${serial}` };
  });
  return [
    ...duplicates(
      formatted.flatMap(({ label }) => claim(label, "label")),
      "set another label, of at most 16 characters",
    ),
    ...duplicates(
      serials,
      `give the volume a name that differs in its first ${MAX_SERIAL} letters`,
    ),
    ...duplicates(
      [...volumes, ...shares].flatMap(({ mountPoint }) => claim(mountPoint, "mount point")),
      "mount each at its own path",
    ),
  ];
}
