/**
 * Chart values that k0s requires and that differ from the defaults. With the defaults, the chart
 * installs but does not work. Pure.
 */
import { chartName, isExactSemver } from "../../contract/gitops";
import type { SeedChart } from "../../contract/gitops";
import type { SeedRelease } from "../../contract/resources/seed";
import { dig, listAt, helmMerge, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { ValueFault } from "./fault";
import { KUBELET_DIRECTORY, OF_DRIVERS, ROOK_KEY, apiRemedy, foreignFaults } from "./foreignValues";
import type { SeedNetwork } from "./foreignValues";

/** What the charts of Rook need, for releases that the site states. */
export function rookValuesForK0s({ chart, namespace }: SeedRelease): JsonMap {
  switch (chartName(chart)) {
    case "rook-ceph":
      return nested(ROOK_KEY, KUBELET_DIRECTORY);
    case "ceph-csi-drivers":
      return helmMerge(driversOfRook(namespace), nested(OF_DRIVERS, KUBELET_DIRECTORY));
    case "rook-ceph-cluster":
      // With the chart's 500m, the job that detects Ceph's version may not fit on a small node.
      return nested(["cephClusterSpec", "resources", "cmd-reporter", "requests", "cpu"], "50m");
    default:
      return {};
  }
}

/**
 * The drivers that Rook's StorageClasses name, with the images of Rook's operator, which is in the
 * same namespace (rook deploy/charts/ceph-csi-drivers/values.yaml).
 */
function driversOfRook(namespace: string): JsonMap {
  const driver = (kind: string, enabled: boolean): JsonMap => ({
    [kind]: { enabled, name: `${namespace}.${kind}.csi.ceph.com` },
  });
  return {
    operatorConfig: {
      namespace,
      driverSpecDefaults: {
        imageSet: { name: "rook-csi-operator-image-set-configmap" },
        nodePlugin: { priorityClassName: "system-node-critical" },
        controllerPlugin: { priorityClassName: "system-cluster-critical" },
      },
    },
    drivers: {
      ...driver("rbd", true),
      ...driver("cephfs", true),
      ...driver("nfs", false),
      ...driver("nvmeof", false),
    },
  };
}

function nested([key = "", ...rest]: string[], value: Json): JsonMap {
  return { [key]: rest.length === 0 ? value : nested(rest, value) };
}

/** Finds the values that k0s requires, but a release lacks or has wrong: one fault for each. */
export function k0sFaults(chart: SeedChart, values: JsonMap, network?: SeedNetwork): ValueFault[] {
  const missing = missingValues(chart, values, network);
  const isNew = ({ path }: ValueFault): boolean =>
    missing.every((one) => one.path.join() !== path.join());
  return [...missing, ...foreignFaults(chartName(chart), values, network).filter(isNew)];
}

function missingValues(chart: SeedChart, values: JsonMap, network?: SeedNetwork): ValueFault[] {
  switch (chartName(chart)) {
    case "cilium":
      return [
        ...withoutKubeProxy(values),
        ...withoutApi(values, network),
        ...ownPodNetwork(values),
        ...withoutIPv6(values, network),
      ];
    case "rook-ceph":
      // For a range, it is unknown which of the two versions will be installed.
      if (!isExactSemver(chart.version)) return [];
      return hasDriversChart(chart.version)
        ? ignoredDirectory(values)
        : kubeletDirectory(values, ROOK_KEY);
    case "ceph-csi-drivers":
      return [
        ...kubeletDirectory(values, OF_DRIVERS),
        ...driverName(values),
        ...pluginPriority(values),
      ];
    default:
      return [];
  }
}

/** Finds Cilium's unset `rollOut` values. Without them, its pods keep an old ConfigMap. */
export function ciliumRolloutFaults(chart: SeedChart, values: JsonMap): ValueFault[] {
  const missing = [["rollOutCiliumPods"], ["operator", "rollOutPods"], ["envoy", "rollOutPods"]]
    .filter((path) => dig(values, ...path) === undefined)
    .filter(([part = ""]) => dig(values, part, "enabled") !== false);
  const [path] = missing;
  if (chartName(chart) !== "cilium" || path === undefined) return [];
  const what = "changed values would have no effect until the pods of Cilium restart";
  const keys = missing.map((one) => `${one.join(".")}: true`).join(", ");
  const slowly = "updateStrategy.rollingUpdate.maxUnavailable: 1 restarts one agent at a time";
  return [{ path, what, remedy: `set ${keys}, which also restarts them once; ${slowly}` }];
}

function withoutKubeProxy(values: JsonMap): ValueFault[] {
  const path = ["kubeProxyReplacement"];
  const stated = dig(values, ...path) ?? false;
  if (![false, "false", "disabled"].some((one) => one === stated)) return [];
  const what = "k0s runs no kube-proxy here, so no Service would have an address";
  return [{ path, what, remedy: "set kubeProxyReplacement: true" }];
}

function withoutApi(values: JsonMap, network?: SeedNetwork): ValueFault[] {
  const path = ["k8sServiceHost"];
  if (textAt(values, ...path) !== "") return [];
  const what =
    "Cilium cannot reach the API: the default address is a Service, and Services need Cilium";
  return [{ path, what, remedy: apiRemedy(network) }];
}

function withoutIPv6(values: JsonMap, network?: SeedNetwork): ValueFault[] {
  const path = ["ipv6", "enabled"];
  if (network?.dualStack === undefined || dig(values, ...path) === true) return [];
  const what = "the cluster is dual-stack, but its pods would get no IPv6 address";
  return [{ path, what, remedy: "set ipv6.enabled: true" }];
}

/** The chart's default. A pod network that the values set is accepted. */
function ownPodNetwork(values: JsonMap): ValueFault[] {
  const path = ["ipam", "mode"];
  const isDefault = ["", "cluster-pool"].includes(textAt(values, ...path));
  const stated = listAt(values, "ipam", "operator", "clusterPoolIPv4PodCIDRList");
  if (!isDefault || stated.length > 0) return [];
  const what = "Cilium would take the addresses of the pods from 10.0.0.0/8, and not from k0s";
  return [{ path, what, remedy: "set ipam.mode: kubernetes" }];
}

function kubeletDirectory(values: JsonMap, path: string[]): ValueFault[] {
  if (textAt(values, ...path) === KUBELET_DIRECTORY) return [];
  const what = "the CSI drivers of Ceph would not find the kubelet of k0s, and mount no volume";
  return [{ path, what, remedy: `set ${path.join(".")}: ${KUBELET_DIRECTORY}` }];
}

/** The default of the chart is the name without a namespace. */
function driverName(values: JsonMap): ValueFault[] {
  const path = ["drivers", "rbd", "name"];
  if (/.\.rbd\.csi\.ceph\.com$/.test(textAt(values, ...path))) return [];
  const what = "Rook's StorageClasses name other drivers, so no volume would be made";
  const remedy = "set the values of Rook's deploy/charts/ceph-csi-drivers/values.yaml";
  return [{ path, what, remedy }];
}

/** A node that shuts down ends its pods by priority. The chart gives the plugin none. */
function pluginPriority(values: JsonMap): ValueFault[] {
  const key = ["nodePlugin", "priorityClassName"];
  const path = ["operatorConfig", "driverSpecDefaults", ...key];
  const stated = textAt(values, "drivers", "rbd", ...key) || textAt(values, ...path);
  if (stated !== "") return [];
  const what = "when a node shuts down, the CSI plugin would end before it unmounts the volumes";
  return [{ path, what, remedy: `set ${path.join(".")}: system-node-critical` }];
}

function ignoredDirectory(values: JsonMap): ValueFault[] {
  if (dig(values, ...ROOK_KEY) === undefined) return [];
  const what = "Rook ignores it since 1.20";
  const remedy = `set ${OF_DRIVERS.join(".")} in the release of ceph-csi-drivers`;
  return [{ path: ROOK_KEY, what, remedy }];
}

/**
 * Whether this release of Rook needs the chart `ceph-csi-drivers`. Without the operator of the
 * drivers, Rook is used without them, or something else installs both.
 */
export function needsCsiDriversChart(chart: SeedChart, values: JsonMap): boolean {
  const isRook = chartName(chart) === "rook-ceph" && hasDriversChart(chart.version);
  return isRook && dig(values, "csi", "installCsiOperator") !== false;
}

/** `v1.20.0` */
function hasDriversChart(version: string): boolean {
  const [, major = "0", minor = "0"] = /^v?(\d+)\.(\d+)/.exec(version) ?? [];
  return Number(major) > 1 || Number(minor) >= 20;
}
