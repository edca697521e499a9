/** Checks of cards, disks, directories and nodes. Pure. */
import { unlessThrown } from "../../contract/errors";
import { isController } from "../../contract/names";
import { shortList } from "../../contract/plural";
import type { VmModel } from "../../site/model";
import { nodeLabels } from "../../site/vm/nodeLabels";
import { KUBELET_DIRECTORY, isPhysicalDisk } from "../releases/foreignValues";
import { dig, listAt, mapAt, scalarText, textAt, textMapAt, textsAt } from "../tree/json";
import type { Json } from "../tree/json";
import { checkEachWord, splitIntoWords } from "./facts";
import type { SiteFitCheck, FitFacts, SiteFitFinding } from "./facts";

/** A pod or a NixOS module may add links with other names, such as wg0. */
const OF_HARDWARE = /^\W*(bond|team|br|vmbr|vlan|lan|en|eth|em\d|p\d|ib|wl)/;
/** PCI slots that a VM may fill before its card, beside those of its volumes and shares. */
const OTHER_SLOTS = 10;

/** Lists the names that a worker's card can have. They depend on the hypervisor and the slot. */
function cardNames({ workers }: FitFacts): string[] {
  const slots = Math.max(...workers.map(({ volumes, shares }) => volumes.length + shares.length));
  const bySlot = Array.from({ length: slots + OTHER_SLOTS }, (_, n) => [`ens${n}`, `enp0s${n}`]);
  return ["eth0", ...bySlot.flat()];
}

/** Builds a check that at least one pattern of a value can match the card of a worker. */
function cardCheck(
  patternsOf: (value: Json) => string[],
  matches: (pattern: string, name: string) => boolean,
  remedy: string,
): SiteFitCheck {
  return (value, facts) => {
    const hasPci = facts.workers.some(({ pciDevices }) => pciDevices !== undefined);
    const mayMatch = (pattern: string): boolean =>
      !OF_HARDWARE.test(pattern) ||
      (hasPci && /^\W*(e|ib|wl)/.test(pattern)) ||
      cardNames(facts).some((name) => matches(pattern, name));
    const patterns = patternsOf(value).filter((one) => !one.startsWith("!"));
    if (patterns.length === 0 || patterns.some(mayMatch)) return [];
    const what = "matches no card of a VM, which has one: eth0, ensN or enp0sN";
    return [{ path: Array.isArray(value) ? ["0"] : [], what, remedy }];
  };
}

/** Checks Cilium's patterns of cards, in which `+` at the end stands for any text. */
export const ciliumNicFit = cardCheck(
  splitIntoWords,
  (pattern, name) =>
    pattern.endsWith("+") ? name.startsWith(pattern.slice(0, -1)) : pattern === name,
  "remove it, and Cilium detects the card",
);

export const checkNicRegexes = cardCheck(
  (value) => textsAt(value),
  (pattern, name) => unlessThrown(() => new RegExp(pattern).test(name)) ?? true,
  'write ["^(eth|en)"]',
);

export const checkNicNames = cardCheck(
  splitIntoWords,
  (pattern, name) => pattern === name,
  "name the card that `ip link` shows on a worker",
);

/** Checks the card that the JSON of a CNI plugin names as `master`. */
export const checkCniMasterNic: SiteFitCheck = (value, facts, whole) =>
  checkNicNames(/"master"\s*:\s*"([^"]*)"/.exec(scalarText(value))?.[1] ?? "", facts, whole);

export const checkDiskPath = checkEachWord((path, { workers }) => {
  if (!isPhysicalDisk(path) || workers.some((vm) => vm.pciDevices !== undefined)) return undefined;
  const what = "names a physical disk, but a VM has only virtio disks";
  return { what, remedy: "write /dev/disk/by-id/virtio-VOLUME" };
});

/** Paths of other distributions, and those of k0s. Device plugins are in the same place in all. */
const PATHS: readonly [RegExp, string][] = [
  [/^\/var\/(snap\/microk8s\/.*)?lib\/kubelet(?!\/device-plugins)(\/|$)/, KUBELET_DIRECTORY],
  [/^(\/var)?\/run\/(k3s\/)?containerd\/containerd\.sock$/, "/run/k0s/containerd.sock"],
  [/^\/var\/lib\/rancher\/.*\/net\.d\/?$/, "/etc/cni/net.d"],
  [/^\/var\/lib\/rancher\/.*\/(cni|bin)\/?$/, "/opt/cni/bin"],
  [/^\/var\/lib\/rancher\/.*\/kubelet(\/|$)/, KUBELET_DIRECTORY],
];

export const checkHostPath = checkEachWord((path, facts, whole) => {
  if (path.startsWith("/dev/")) return checkDiskPath(path, facts, whole)[0];
  const right = PATHS.find(([other]) => other.test(path))?.[1];
  if (right === undefined) return undefined;
  return { what: "is a path of another distribution of Kubernetes", remedy: `use ${right}` };
});

const HOST_NAME = "kubernetes.io/hostname";
/** Controllers in the cluster add labels too, but with their own prefixes. */
const OF_MACHINES =
  /^[^/]*$|^(topology|node-role)\.kubernetes\.io\/|\b(k3s\.io|talos\.dev|k0sproject\.io)\//;

export const expectedNodeLabels = (vm: VmModel): Record<string, string> => ({
  ...(isController(vm.role) && {
    "node-role.kubernetes.io/control-plane": "true",
    "node.k0sproject.io/role": "control-plane",
  }),
  ...nodeLabels(vm),
  [HOST_NAME]: vm.hostName,
});

/** Whether the site tells which nodes have the label. */
export const isKnownNodeLabel = ({ isImported, workers }: FitFacts, key: string): boolean =>
  !isImported && (OF_MACHINES.test(key) || workers.some((vm) => key in expectedNodeLabels(vm)));

/** Checks that a worker has the label with a wanted value. Without `wanted`, any value will do. */
function label(facts: FitFacts, path: string[], key: string, wanted?: string[]): SiteFitFinding[] {
  const values = [...new Set(facts.workers.flatMap((vm) => expectedNodeLabels(vm)[key] ?? []))];
  if (!isKnownNodeLabel(facts, key) || values.some((one) => wanted?.includes(one) ?? true))
    return [];
  const remedy =
    values.length > 0
      ? `write one of: ${shortList(5, values)}`
      : "remove it, or add the label to labels of a VM";
  return [{ path, what: "selects no worker of the site", remedy }];
}

export const checkNodeName = checkEachWord((name, facts) => label(facts, [], HOST_NAME, [name])[0]);

/** Checks that a map of labels, or a LabelSelector, selects a worker. */
export const checkNodeSelector: SiteFitCheck = (value, facts) => [
  ...[[], ["matchLabels"]].flatMap((path) =>
    Object.entries(textMapAt(value, ...path)).flatMap(([key, text]) =>
      label(facts, [...path, key], key, [text]),
    ),
  ),
  ...listAt(value, "matchExpressions").flatMap((one, index) => {
    const path = ["matchExpressions", String(index)];
    const key = textAt(one, "key");
    const operator = dig(one, "operator");
    if (operator === "Exists") return label(facts, [...path, "key"], key);
    if (operator !== "In") return [];
    return label(facts, [...path, "values", "0"], key, splitIntoWords(dig(one, "values")));
  }),
];

/** Checks that at least one selector of a list selects a worker. */
export const checkNodeSelectors: SiteFitCheck = (value, facts, whole) => {
  const all = listAt(value).map((one) => checkNodeSelector(mapAt(one), facts, whole));
  if (all.some(({ length }) => length === 0)) return [];
  return (all[0] ?? []).map(({ path = [], ...one }) => ({ ...one, path: ["0", ...path] }));
};
