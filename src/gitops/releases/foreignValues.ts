/** Values that were written for Talos, k3s or another cluster, and cannot work here. Pure. */
import { isIPv4Network, overlap, cidrBits } from "../../contract/ip";
import { API_PORT } from "../../contract/names";
import type { AddOnModel } from "../../site/gitops/model";
import { dig, isTrueAt, listAt, mapAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import type { ValueFault } from "./fault";

export type SeedNetwork = NonNullable<AddOnModel["network"]>;

/** k0s keeps the kubelet's directory below its own. */
export const KUBELET_DIRECTORY = "/var/lib/k0s/kubelet";

/** Where Ceph's CSI drivers learn it: `rook-ceph` up to 1.19, `ceph-csi-drivers` since 1.20. */
export const ROOK_KEY = ["csi", "kubeletDirPath"];
export const OF_DRIVERS = ["operatorConfig", "driverSpecDefaults", "nodePlugin", "kubeletDirPath"];

/** The CSI engines of OpenEBS: their key below `engines`, and where they learn the directory. */
const ENGINES = [
  { engine: ["local", "lvm"], path: ["lvm-localpv", "lvmNode", "kubeletDir"] },
  { engine: ["local", "zfs"], path: ["zfs-localpv", "zfsNode", "kubeletDir"] },
  { engine: ["replicated", "mayastor"], path: ["mayastor", "csi", "node", "kubeletDir"] },
];

const NO_KUBELET = "the CSI driver would not find the kubelet of k0s, and mount no volume";
const NO_CNI = "the containerd of k0s would not find Cilium, and start no pod";

/** The ports of k0s's load balancer on each node, and of the API on a controller. */
const BALANCER_PORT = "7443";
const OTHER_PORTS: Readonly<Record<string, string>> = { 7445: "Talos", 6444: "k3s" };

/** Finds paths, addresses and disks in the values of a well-known chart that k0s VMs lack. */
export function foreignFaults(chart: string, values: JsonMap, network?: SeedNetwork): ValueFault[] {
  const ofKubelet = (path: string[]): ValueFault[] =>
    otherDirectory(values, path, KUBELET_DIRECTORY, NO_KUBELET);
  switch (chart) {
    case "cilium":
      return [
        ...localApi(values, network),
        ...otherDirectory(values, ["cni", "binPath"], "/opt/cni/bin", NO_CNI),
        ...otherDirectory(values, ["cni", "confPath"], "/etc/cni/net.d", NO_CNI),
        ...otherPodNetwork(values, network),
      ];
    case "rook-ceph":
      return ofKubelet(ROOK_KEY);
    case "rook-ceph-cluster":
      return physicalDisks(values);
    case "ceph-csi-drivers": {
      const drivers = Object.keys(mapAt(values, "drivers"));
      const paths = drivers.map((name) => ["drivers", name, "nodePlugin", "kubeletDirPath"]);
      return [OF_DRIVERS, ...paths].flatMap(ofKubelet);
    }
    case "openebs":
      return ENGINES.flatMap(({ engine, path }) => {
        if (dig(values, "engines", ...engine, "enabled") === false) return [];
        const isEnabled = isTrueAt(values, "engines", ...engine, "enabled");
        const unstated = isEnabled ? "/var/lib/kubelet" : "";
        // These charts append to the directory.
        return otherDirectory(values, path, `${KUBELET_DIRECTORY}/`, NO_KUBELET, unstated);
      });
    default:
      return [];
  }
}

function otherDirectory(
  values: JsonMap,
  path: string[],
  right: string,
  what: string,
  unstated = "",
): ValueFault[] {
  const plain = (directory: string): string => directory.replace(/\/+$/, "");
  const stated = textAt(values, ...path) || unstated;
  if (stated === "" || plain(stated) === plain(right)) return [];
  return [{ path, what, remedy: `set ${path.join(".")}: ${right}` }];
}

const STORAGE = ["cephClusterSpec", "storage"];
const PHYSICAL = /\b(nvme|mmcblk|(sd|xvd)[a-z[.]|(ata|scsi|wwn|usb)-)/;

export const isPhysicalDisk = (text: string): boolean =>
  PHYSICAL.test(text) && !/virtio|\bvd/.test(text);

/** Finds names of physical disks. Only a warning, since a NixOS module can pass one to a VM. */
function physicalDisks(values: JsonMap): ValueFault[] {
  const within = (selection: JsonMap, path: string[]): ValueFault[] => {
    const filters = ["deviceFilter", "devicePathFilter"].map((key) => ({
      path: [...path, key],
      text: textAt(selection, key),
      remedy: "replace it by devicePathFilter: ^/dev/disk/by-id/virtio-VOLUME$",
    }));
    const devices = listAt(selection, "devices").map((device, index) => ({
      path: [...path, "devices", String(index), "name"],
      text: textAt(device, "name"),
      remedy: "write /dev/disk/by-id/virtio-VOLUME",
    }));
    const what = "a VM has only virtio disks, so Rook would not find this one, and start no OSD";
    return [...filters, ...devices]
      .filter(({ text }) => isPhysicalDisk(text))
      .map(({ path, remedy }) => ({ path, what, remedy }));
  };
  const nodes = listAt(values, ...STORAGE, "nodes").map((node) => mapAt(node));
  return [
    ...within(mapAt(values, ...STORAGE), STORAGE),
    ...nodes.flatMap((node, index) => within(node, [...STORAGE, "nodes", String(index)])),
  ];
}

export function apiRemedy(network: SeedNetwork | undefined): string {
  return network?.nodeLocalLoadBalancing === false
    ? `set k8sServiceHost: ${network.endpoint} and k8sServicePort: ${API_PORT}`
    : `set k8sServiceHost: localhost and k8sServicePort: ${BALANCER_PORT}`;
}

function localApi(values: JsonMap, network: SeedNetwork | undefined): ValueFault[] {
  const host = textAt(values, "k8sServiceHost");
  const stated = dig(values, "k8sServicePort");
  const port = typeof stated === "number" ? String(stated) : textAt(values, "k8sServicePort");
  const hasBalancer = network?.nodeLocalLoadBalancing !== false;
  const isLoopback = /^(localhost|127\.[0-9.]+|\[?::1\]?)$/.test(host);
  // A stated port alone goes with the default host of the add-on.
  const isLocal = isLoopback || (host === "" && hasBalancer);
  if (!isLocal || (hasBalancer && ["", BALANCER_PORT].includes(port))) return [];
  const other = OTHER_PORTS[port];
  const what =
    other === undefined
      ? "Cilium cannot reach the API at this local address on a worker of this cluster"
      : `Cilium cannot reach the API: this is its local address on ${other}, not on k0s`;
  const path = [hasBalancer ? "k8sServicePort" : "k8sServiceHost"];
  return [{ path, what, remedy: apiRemedy(network) }];
}

/** With its own pool, Cilium does not use the pod network of k0s. */
function otherPodNetwork(values: JsonMap, network: SeedNetwork | undefined): ValueFault[] {
  const path = ["ipv4NativeRoutingCIDR"];
  const stated = textAt(values, ...path);
  const pods = network?.podNetwork ?? "";
  const isOfK0s = ["", "kubernetes"].includes(textAt(values, "ipam", "mode"));
  if (!isIPv4Network(stated) || !isIPv4Network(pods) || !isOfK0s) return [];
  if (overlap(stated, pods) && cidrBits(stated) <= cidrBits(pods)) return [];
  const what = "ipv4NativeRoutingCIDR lacks the pod network, so Cilium masquerades its traffic";
  return [{ path, what, remedy: `set ipv4NativeRoutingCIDR: ${pods}` }];
}
