/** Where objects and charts describe machines or a network, and what must hold there. Pure. */
import type { ValueFault } from "../releases/fault";
import { dig, isJsonMap, textAt } from "../tree/json";
import type { Json } from "../tree/json";
import { SECRET_STUB } from "../tree/sops";
import * as address from "./addresses";
import type { SiteFitCheck, FitFacts, ManifestOrValues } from "./facts";
import * as machine from "./machines";

const ANY = "";

/** The kind or the chart, the check, and the ends of paths. `>` separates keys, and skips lists. */
const TABLE: readonly [type: string, check: SiteFitCheck, ...paths: string[]][] = [
  ["cilium", machine.ciliumNicFit, "devices", "directRoutingDevice", "egressMasqueradeInterfaces"],
  ["cilium", machine.checkNicNames, "l2podAnnouncements>interface", "encryption>ipsec>interface"],
  ["CiliumL2AnnouncementPolicy", machine.checkNicRegexes, "spec>interfaces"],
  ["CiliumEgressGatewayPolicy", machine.checkNicNames, "interface"],
  ["L2Advertisement", machine.checkNicNames, "spec>interfaces"],
  ["NetworkAttachmentDefinition", machine.checkCniMasterNic, "spec>config"],
  [ANY, machine.checkNicNames, "vip_interface", "vip_servicesinterface"],

  ["cilium", address.checkCiliumApiHost, "k8sServiceHost"],
  ["cilium", address.checkCiliumApiPort, "k8sServicePort"],
  [ANY, address.checkControllerIp, "kubeEtcd>endpoints", "kubeScheduler>endpoints"],
  [ANY, address.checkControllerIp, "kubeControllerManager>endpoints"],

  ["cilium", address.checkCiliumPodPool, "clusterPoolIPv4PodCIDRList"],
  ["cilium", address.checkIPv6PodCidr, "ipv6NativeRoutingCIDR"],
  ["cilium", address.checkIPv6Enabled, "ipv6>enabled"],
  [ANY, address.checkPodCidr, "podCIDR", "podCidr", "clusterCIDR", "clusterCidr"],
  [ANY, address.checkTrustedCidrs, "trustedCIDRs", "trustedIPs", "trustedProxies", "ipBlock>cidr"],
  [ANY, address.checkTrustedCidrs, "proxy-real-ip-cidr", "nonMasqueradeCIDRs"],
  [ANY, address.checkServiceIp, "clusterIP", "clusterIPs", "serviceCIDR", "serviceCidr"],
  [ANY, address.checkWorkerCidrs, "addressRanges>public", "addressRanges>cluster"],

  ["CiliumLoadBalancerIPPool", address.checkIpPoolBlocks, "spec>blocks", "spec>cidrs"],
  ["IPAddressPool", address.announced, "spec>addresses"],
  [ANY, address.announced, "loadBalancerIP", "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips"],
  [ANY, address.announced, "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs"],
  [ANY, address.announced, "kube-vip.io/loadbalancerIPs"],
  ["CiliumEgressGatewayPolicy", address.checkWorkerCidrs, "egressIP"],
  ["CiliumBGPClusterConfig", address.checkBgpPeer, "peerAddress"],
  ["CiliumBGPPeeringPolicy", address.checkBgpPeer, "peerAddress"],
  ["BGPPeer", address.checkBgpPeer, "peerAddress"],

  [ANY, machine.checkNodeName, "spec>nodeName", "pod>nodeName"],
  ["DiskPool", machine.checkNodeName, "spec>node"],
  ["CiliumBGPNodeConfigOverride", machine.checkNodeName, "metadata>name"],
  [ANY, machine.checkNodeSelector, "nodeSelector"],
  [ANY, machine.checkNodeSelectors, "nodeSelectorTerms", "nodeSelectors"],

  [ANY, machine.checkDiskPath, "config>metadataDevice"],
  ["DiskPool", machine.checkDiskPath, "spec>disks"],
  [ANY, machine.checkHostPath, "hostPath", "hostPath>path", "local>path", "containerdSock"],
  [ANY, machine.checkHostPath, "kubeletDir", "kubeletPath", "kubeletRootDir", "kubeletDirPath"],
];

const RULES = TABLE.flatMap(([type, check, ...paths]) =>
  paths.map((path) => ({ type, check, keys: path.split(">") })),
);
const LAST_KEYS = new Set(RULES.map(({ keys }) => keys.at(-1)));

/** A secret that is not available, or a template. */
const UNKNOWN = new RegExp(String.raw`\b${SECRET_STUB}\b|\$[{(]|\{\{`);

/** Applies each row of `TABLE` to the matching values of an object or a chart, at any depth. */
export function siteFitFaults({ type, content }: ManifestOrValues, facts: FitFacts): ValueFault[] {
  const check = (value: Json, path: string[], names: string[]): ValueFault[] => {
    if (!LAST_KEYS.has(names.at(-1)) || UNKNOWN.test(JSON.stringify(value))) return [];
    return RULES.filter((rule) => [ANY, type].includes(rule.type))
      .filter(({ keys }) => keys.join() === names.slice(-keys.length).join())
      .flatMap((rule) =>
        rule.check(value, facts, content).map(({ path: below = [], what, remedy }) => {
          return { path: [...path, ...below], what: `${rule.keys.join(".")} ${what}`, remedy };
        }),
      );
  };
  const visit = (value: Json, path: string[], names: string[]): ValueFault[] => {
    if (Array.isArray(value)) {
      return value.flatMap((item, index) => visit(item, [...path, String(index)], names));
    }
    if (!isJsonMap(value) || dig(value, "enabled") === false) return [];
    return Object.entries(value).flatMap(([key, inner]) => {
      const name = names.at(-1) === "env" && key === "value" ? textAt(value, "name") : key;
      const below: [string[], string[]] = [
        [...path, key],
        [...names, name],
      ];
      return [...check(inner, ...below), ...visit(inner, ...below)];
    });
  };
  return visit(content, [], []);
}
