/** The key of the site file behind a property of a resource, for messages. Pure. */

/** A path and its replacement. The first rule that matches applies. */
type Rules = readonly (readonly [RegExp, string])[];

const OF_VM: Rules = [
  [/^address$/, "ip"],
  [/^host$/, "hypervisor"],
  [/^(vm\.)?hardwareParts\./, ""],
  [/^(vm\.)?shareSources/, "shares"],
  [/^(vm\.)?vhost$/, "tap.vhost"],
  [/^(vm\.)?mirrors/, "cluster.mirrors"],
  [/^closedNetworks.*/, "cluster.podFirewall"],
  [/^imported$/, "import"],
  [/^vm\./, ""],
];

const OF_SYSTEM: Rules = [[/^(rebootPolicy|(switch|confirm|boot)TimeoutSeconds)$/, "system.$1"]];

const RULES: Readonly<Record<string, Rules>> = {
  MicroVm: OF_VM,
  K0sNode: OF_VM,
  Volume: OF_VM,
  NixClosure: OF_VM,
  NixosSystem: OF_SYSTEM,
  HypervisorReboot: OF_SYSTEM,
  Hypervisor: [
    [/^endpoint$/, "address, ssh"],
    [/^verdicts\./, "checks."],
    [/^memoryLimitMiB$/, "memoryMiB"],
    [/^erase\b/, "onDestroy"],
    [/^wants/, "vms"],
    [/^networkFaults/, "networks"],
    [/^serviceAddresses/, "cluster.loadBalancer.range"],
    [/^virtualIp$/, "cluster.api.virtualIp"],
  ],
  K0sCluster: [
    [/^(endpoint|sans)\b/, "api.$1"],
    [/^serviceAddresses/, "loadBalancer.range"],
    [/^podNetwork$/, "network.pods"],
    [/^serviceNetwork$/, "network.services"],
    [/^members(.+)\.address$/, "vms$1.ip"],
    [/^members(.+)\.host$/, "vms$1.hypervisor"],
    [/^members/, "vms"],
    [/^taints(\.[^.[]+|\["[^"]+"\])/, "vms$1.taints"],
  ],
  ClusterApi: [[/^endpoint$/, "api.endpoint"]],
};

/** A property has its unit in its name. A site has it in the value. */
const UNIT = /(?<=\b(?:size|memory|memoryLimit|memoryTarget|reserve))MiB$|(?<=[Tt]imeout)Seconds$/;

/**
 * The site key behind a property: `ip` for the `address` of a `MicroVm`. It is relative to the VM,
 * volume, hypervisor or cluster. A path that has no key, or the same key, stays as it is.
 */
export function siteKeyForProperty(type: string, path: string): string {
  const rules = Object.hasOwn(RULES, type) ? RULES[type] : undefined;
  const rule = rules?.find(([pattern]) => pattern.test(path));
  const key = rule === undefined ? path : path.replace(rule[0], rule[1]);
  return hasUnit(type, path) ? key.replace(UNIT, "") : key;
}

/** Adds the unit in a property's name to its value: `512 MiB` for the number of a `sizeMiB`. */
export function appendPropertyUnit(type: string, path: string, value: string): string {
  if (!hasUnit(type, path) || !/^\d+(\.\d+)?$/.test(value)) return value;
  return `${value} ${path.endsWith("MiB") ? "MiB" : "s"}`;
}

/** The keys of labels and of Helm values are the user's own words. */
function hasUnit(type: string, path: string): boolean {
  const isOurs = Object.hasOwn(RULES, type) || (type === "Seed" && path === "timeoutSeconds");
  return isOurs && !path.startsWith("labels") && UNIT.test(path);
}

/**
 * The whole key, `vms.kw1.volumes.var.size`, from the inputs of the resource. Undefined for a type
 * that has no single place in the site.
 */
export function fullSiteKeyForProperty(
  type: string,
  path: string,
  { host, name, vm }: Readonly<Record<string, unknown>>,
): string | undefined {
  const key = siteKeyForProperty(type, path);
  const under = (...parts: unknown[]): string | undefined =>
    parts.every((part) => typeof part === "string") ? parts.join(".") : undefined;
  // The name of a machine or a volume is the key of its entry.
  const own = (...names: string[]): string[] => (names.includes(path) ? [] : [key]);
  const ofVm = path === "machineId" ? ["hypervisor"] : own("name", "vm");
  switch (type) {
    case "Volume":
      return ["host", "machineId", "address", "vm"].includes(path)
        ? under("vms", vm, ...ofVm)
        : under("vms", vm, "volumes", name, ...own("name"));
    case "MicroVm":
    case "NixClosure":
    case "K0sNode":
      return path === "cluster" ? "cluster.name" : under("vms", name, ...ofVm);
    case "Hypervisor":
    case "NixosSystem":
    case "HypervisorReboot":
      return key.startsWith("cluster.") ? key : under("hypervisors", host, ...own("host"));
    case "K0sCluster":
      return /^vms\b/.test(key) ? key : `cluster.${key}`;
    default:
      return undefined;
  }
}
