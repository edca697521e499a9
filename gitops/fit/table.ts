/** Where objects and charts describe machines or a network, and what must hold there. Pure. */
import type { ValueFault } from "../releases/fault";
import { at, isMap, textAt } from "../tree/json";
import type { Json } from "../tree/json";
import { PLACEHOLDER } from "../tree/sops";
import * as address from "./addresses";
import type { Check, Facts, Subject } from "./facts";
import * as machine from "./machines";

const ANY = "";

/** The kind or the chart, the check, and the ends of paths. `>` separates keys, and skips lists. */
const TABLE: readonly [type: string, check: Check, ...paths: string[]][] = [
  ["cilium", machine.ciliumCards, "devices", "directRoutingDevice", "egressMasqueradeInterfaces"],
  ["cilium", machine.cards, "l2podAnnouncements>interface", "encryption>ipsec>interface"],
  ["CiliumL2AnnouncementPolicy", machine.cardExpressions, "spec>interfaces"],
  ["CiliumEgressGatewayPolicy", machine.cards, "interface"],
  ["L2Advertisement", machine.cards, "spec>interfaces"],
  ["NetworkAttachmentDefinition", machine.cniCards, "spec>config"],
  [ANY, machine.cards, "vip_interface", "vip_servicesinterface"],

  ["cilium", address.apiHost, "k8sServiceHost"],
  ["cilium", address.apiPort, "k8sServicePort"],
  [ANY, address.controllerAddress, "kubeEtcd>endpoints", "kubeScheduler>endpoints"],
  [ANY, address.controllerAddress, "kubeControllerManager>endpoints"],

  ["cilium", address.ownPodPool, "clusterPoolIPv4PodCIDRList"],
  ["cilium", address.podsOfIPv6, "ipv6NativeRoutingCIDR"],
  ["cilium", address.needsIPv6, "ipv6>enabled"],
  [ANY, address.podNetwork, "podCIDR", "podCidr", "clusterCIDR", "clusterCidr"],
  [ANY, address.trustedNetworks, "trustedCIDRs", "trustedIPs", "trustedProxies", "ipBlock>cidr"],
  [ANY, address.trustedNetworks, "proxy-real-ip-cidr", "nonMasqueradeCIDRs"],
  [ANY, address.serviceAddress, "clusterIP", "clusterIPs", "serviceCIDR", "serviceCidr"],
  [ANY, address.workerNetwork, "addressRanges>public", "addressRanges>cluster"],

  ["CiliumLoadBalancerIPPool", address.poolBlocks, "spec>blocks", "spec>cidrs"],
  ["IPAddressPool", address.announced, "spec>addresses"],
  [ANY, address.announced, "loadBalancerIP", "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips"],
  [ANY, address.announced, "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs"],
  [ANY, address.announced, "kube-vip.io/loadbalancerIPs"],
  ["CiliumEgressGatewayPolicy", address.workerNetwork, "egressIP"],
  ["CiliumBGPClusterConfig", address.bgpPeer, "peerAddress"],
  ["CiliumBGPPeeringPolicy", address.bgpPeer, "peerAddress"],
  ["BGPPeer", address.bgpPeer, "peerAddress"],

  [ANY, machine.nodeName, "spec>nodeName", "pod>nodeName"],
  ["DiskPool", machine.nodeName, "spec>node"],
  ["CiliumBGPNodeConfigOverride", machine.nodeName, "metadata>name"],
  [ANY, machine.nodeSelector, "nodeSelector"],
  [ANY, machine.anySelector, "nodeSelectorTerms", "nodeSelectors"],

  [ANY, machine.disk, "config>metadataDevice"],
  ["DiskPool", machine.disk, "spec>disks"],
  [ANY, machine.nodePath, "hostPath", "hostPath>path", "local>path", "containerdSock"],
  [ANY, machine.nodePath, "kubeletDir", "kubeletPath", "kubeletRootDir", "kubeletDirPath"],
];

const RULES = TABLE.flatMap(([type, check, ...paths]) =>
  paths.map((path) => ({ type, check, keys: path.split(">") })),
);
const LAST_KEYS = new Set(RULES.map(({ keys }) => keys.at(-1)));

/** A secret that is not available, or a template. */
const UNKNOWN = new RegExp(String.raw`\b${PLACEHOLDER}\b|\$[{(]|\{\{`);

/** Applies each row of `TABLE` to the matching values of an object or a chart, at any depth. */
export function tableFaults({ type, content }: Subject, facts: Facts): ValueFault[] {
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
    if (!isMap(value) || at(value, "enabled") === false) return [];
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
