/** Finds the Services of the type LoadBalancer that a tree creates. Pure. */
import type { KubeLabels } from "../../../clients/kube/objects";
import { NAMESPACE_LABEL, SERVICE_NAME_LABEL } from "../../../clients/kube/servicePools";
import { IP_REQUEST_ANNOTATIONS } from "../../../clients/kube/services";
import { canonicalIp, isIp } from "../../../contract/ip";
import { helmMerge } from "../../../contract/json";
import { dig, isJsonMap, isTrueAt, listAt, digPath, textAt, textMapAt } from "../../tree/json";
import type { Json, JsonMap } from "../../tree/json";
import { kubeKey, objectLabel } from "../../tree/objects";
import { SECRET_STUB } from "../../tree/sops";
import { splitIntoWords } from "../facts";
import type { FitSubject } from "../facts";

export interface ServiceRequest {
  subject: FitSubject;
  /** For messages: `Service default/shop`. */
  name: string;
  /** The key that makes it a load balancer. */
  path: string[];
  /** Those that are known, with the labels that Cilium adds. */
  labels: KubeLabels;
  fixed: { address: string; path: string[] }[];
  /** Services with the same key can have one address. Empty: it has none. */
  sharingKey: string;
  /** The other namespaces with whose Services it may share an address. `*`: all. */
  sharesWith: string[];
  /** Empty: the default one. */
  loadBalancerClass: string;
}

const TYPE = "LoadBalancer";
const FIXED_ANNOTATIONS = [
  ...IP_REQUEST_ANNOTATIONS,
  "metallb.io/loadBalancerIPs",
  "metallb.universe.tf/loadBalancerIPs",
];
const SHARING_ANNOTATION = /[/-](sharing-key|allow-shared-ip)$/;
const CROSS_ANNOTATION = /[/-]sharing-cross-namespace$/;

/** Well-known charts -> the path of a Service whose default type is LoadBalancer. */
const BY_DEFAULT = new Map([
  ["ingress-nginx", ["controller", "service"]],
  ["traefik", ["service"]],
  ["cilium", ["ingressController", "service"]],
]);

/** Undefined if the chart has none, or if values that were not read may state another type. */
const defaultPathOf = ({ type, release }: FitSubject): string[] | undefined =>
  release?.isIncomplete === true ? undefined : BY_DEFAULT.get(type);

/** The values, with a map at the path of the chart's default Service. */
function withDefaultService(subject: FitSubject): JsonMap {
  const path = defaultPathOf(subject) ?? [];
  const empty = path.reduceRight<JsonMap>((inner, key) => ({ [key]: inner }), {});
  return helmMerge(empty, subject.content);
}

/** Lists the load balancers that Services, Gateways and the values of charts ask for. */
export function findServiceIpRequests(subjects: readonly FitSubject[]): ServiceRequest[] {
  const all = subjects.flatMap((subject) => {
    if (subject.release !== undefined) return inValues(subject, withDefaultService(subject), []);
    if (subject.type === "Gateway") return hasService(subject, subjects) ? ofGateway(subject) : [];
    const isOne = subject.type === "Service" && textAt(subject.content, "spec", "type") === TYPE;
    return isOne ? [requestOf(subject, ["spec", "type"], ["metadata"], ["spec"])] : [];
  });
  // Several Kustomizations can apply the same object.
  return [...new Map(all.map((one) => [`${one.name} ${one.path.join()}`, one])).values()];
}

/** `metadata` and `spec`: the paths of the maps with the annotations, and with the other keys. */
function requestOf(
  subject: FitSubject,
  path: string[],
  metadata: string[],
  spec: string[],
): ServiceRequest {
  const { type, content, release } = subject;
  const key = kubeKey(content);
  const namespace = release?.namespace ?? key.namespace;
  const annotations = Object.entries(textMapAt(digPath(content, metadata), "annotations"));
  const [keyName = "", sharingKey = ""] =
    annotations.find(([name]) => SHARING_ANNOTATION.test(name)) ?? [];
  const cross = annotations.find(([name]) => CROSS_ANNOTATION.test(name))?.[1] ?? "";
  // Only Cilium limits a key to its namespace.
  const isLimited = keyName.includes("cilium") && !cross.includes(SECRET_STUB);
  const places = [
    [...spec, "loadBalancerIP"],
    ...FIXED_ANNOTATIONS.map((name) => [...metadata, "annotations", name]),
  ];
  return {
    subject,
    name: release?.name ?? objectLabel(key),
    path,
    labels: {
      ...textMapAt(digPath(content, metadata), "labels"),
      ...(namespace !== "" && { [NAMESPACE_LABEL]: namespace }),
      ...(type === "Service" && { [SERVICE_NAME_LABEL]: key.name }),
    },
    fixed: places.flatMap((place) => addressesAt(subject, place)),
    sharingKey,
    sharesWith: isLimited ? cross.split(",") : ["*"],
    loadBalancerClass: textAt(digPath(content, spec), "loadBalancerClass"),
  };
}

const addressesAt = ({ content }: FitSubject, path: string[]): ServiceRequest["fixed"] =>
  splitIntoWords(digPath(content, path))
    .filter(isIp)
    .map((address) => ({ address: canonicalIp(address), path }));

/** Charts have the keys of a Service in a map below a key such as `service` or `serviceDns`. */
function inValues(subject: FitSubject, value: Json | undefined, path: string[]): ServiceRequest[] {
  if (!isJsonMap(value) || dig(value, "enabled") === false) return [];
  const isOff = subject.type === "cilium" && path.length === 1 && !isTrueAt(value, "enabled");
  if (isOff || (subject.type === "cilium" && isTrueAt(value, "hostNetwork", "enabled"))) return [];
  const isService = path.some((key) => /service|svc/i.test(key));
  const keys = isService ? [["type"], ["spec", "type"], ["serviceType"]] : [["serviceType"]];
  const stated = keys.find((one) => dig(value, ...one) !== undefined);
  const spec = isJsonMap(dig(value, "spec")) ? [...path, "spec"] : path;
  const request = requestOf(subject, [...path, ...(stated ?? [])], path, spec);
  if (stated !== undefined && textAt(value, ...stated) === TYPE) return [request];
  // A fixed address shows that the chart's default type is LoadBalancer.
  if (isService && stated === undefined && request.fixed.length > 0) return [request];
  const below = Object.keys(value).flatMap((key) => inValues(subject, value[key], [...path, key]));
  const isDefault =
    stated === undefined &&
    defaultPathOf(subject)?.join() === path.join() &&
    dig(value, "external", "enabled") !== false;
  return isDefault && below.length === 0 ? [request] : below;
}

/** These controllers use a tunnel, or the Service of their own chart. */
const WITHOUT_SERVICE = /cloudflare|tailscale|ngrok|waypoint|traefik|kong/;
/** The kinds that configure the Services of Gateways, and the settings that change their type. */
const PARAMETERS = /^(EnvoyProxy|NginxProxy|GatewayParameters|CiliumGatewayClassConfig)$/;
const OTHER_TYPE = /ClusterIP|NodePort|loadBalancerClass|"mergeGateways":true/;

/** Whether the controller of a Gateway creates a Service of the type LoadBalancer for it. */
function hasService({ content }: FitSubject, subjects: readonly FitSubject[]): boolean {
  const className = textAt(content, "spec", "gatewayClassName");
  const isChanged = subjects.some(({ type, content: other }) => {
    if (type === "cilium") return isTrueAt(other, "gatewayAPI", "hostNetwork", "enabled");
    if (type !== "GatewayClass") return PARAMETERS.test(type) && isOfOtherType(other);
    const controller = textAt(other, "spec", "controllerName");
    return kubeKey(other).name === className && WITHOUT_SERVICE.test(controller);
  });
  // A Gateway of Istio's own API has no class.
  if (className === "" || WITHOUT_SERVICE.test(className)) return false;
  return !isChanged && !isOfOtherType(content);
}

const isOfOtherType = (content: Json): boolean => OTHER_TYPE.test(JSON.stringify(content));

/** Only Cilium's controller asks the pool for the addresses in `spec.addresses`. */
function ofGateway(subject: FitSubject): ServiceRequest[] {
  const own = ["spec", "infrastructure"];
  const request = requestOf(subject, ["spec", "gatewayClassName"], own, own);
  const isOfCilium = textAt(subject.content, "spec", "gatewayClassName") === "cilium";
  const stated = listAt(subject.content, "spec", "addresses").flatMap((_, index) =>
    addressesAt(subject, ["spec", "addresses", String(index), "value"]),
  );
  return [{ ...request, fixed: [...request.fixed, ...(isOfCilium ? stated : [])] }];
}
