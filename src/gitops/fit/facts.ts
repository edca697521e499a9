/** What the values of a tree are compared with. Pure. */
import { ipNetwork } from "../../contract/ip";
import { isImportedMember, isWorker } from "../../contract/names";
import type { ClusterModel, SiteModel, VmModel } from "../../site/model";
import type { SiteKind } from "../../site/traits";
import type { ValueIssue, FaultFormatter } from "../releases/fault";
import { dig, isTrueAt, scalarText, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { TreeObject } from "../tree/objects";

export type SiteTopology = Pick<SiteModel, "vms" | "hypervisors" | "cluster"> & SiteKind;

/** An object, or the values of a release. */
export interface ManifestOrValues {
  /** The kind, or the name of the chart. */
  type: string;
  content: JsonMap;
}

/** What is checked against the site, with the way to name its file and line in a fault. */
export interface FitSubject extends ManifestOrValues {
  format: FaultFormatter;
  /** The objects of the tree that have its content. Absent: the site states it. */
  sources?: readonly TreeObject[];
  /** Only for the values of a release. */
  release?: {
    /** For messages. */
    name: string;
    /** Where Helm installs it. */
    namespace: string;
    isSeed: boolean;
    /** A part of its values was not read. */
    isIncomplete: boolean;
  };
}

export interface FitFacts extends SiteTopology {
  cluster: ClusterModel;
  workers: VmModel[];
  /** The networks of the workers. */
  links: string[];
  pods: string[];
  services: string[];
  /** The cluster may have nodes and labels that the site does not state. */
  isImported: boolean;
  /** The tree announces addresses with BGP, so they can be in any network. */
  hasBgp: boolean;
  /** A peer of BGP may be behind a router. */
  isMultihop: boolean;
  /** The tree announces addresses with ARP. */
  hasArp: boolean;
}

/** A problem at `path` in a value. It never quotes the value, which can be a secret. */
export type SiteFitFinding = ValueIssue & { path?: string[] };

/** Tests one value against the site. `whole` is the object or the Helm values that contain it. */
export type SiteFitCheck = (value: Json, facts: FitFacts, whole: JsonMap) => SiteFitFinding[];

/** Checks a scalar, each item of a list, and each word of `a, b`. */
export const checkEachWord =
  (
    check: (word: string, facts: FitFacts, whole: JsonMap) => ValueIssue | undefined,
  ): SiteFitCheck =>
  (value, facts, whole) =>
    [value].flat().flatMap((item, index) => {
      const path = Array.isArray(value) ? [String(index)] : [];
      const [problem] = splitIntoWords(item).flatMap((word) => check(word, facts, whole) ?? []);
      return problem === undefined ? [] : [{ ...problem, path }];
    });

export const splitIntoWords = (value: Json | undefined): string[] =>
  [value].flat().flatMap((item) => scalarText(item).match(/[^\s,]+/g) ?? []);

export const vmCidrs = ({ card, ip, prefixLength }: VmModel): string[] =>
  card?.addresses ?? [`${ip}/${prefixLength}`];

/** Whether the VM is in a nat or routed network, which ARP does not leave. */
export const isNatOrRouted = ({ card }: VmModel): boolean =>
  card?.network?.kind === "nat" || card?.network?.kind === "routed";

/** Collects the site's networks and the tree's announcements. Undefined without workers. */
export function collectSiteFitFacts(
  site: SiteTopology,
  subjects: readonly ManifestOrValues[],
): FitFacts | undefined {
  const { vms, cluster } = site;
  const workers = vms.filter(({ role }) => isWorker(role));
  if (cluster === undefined || workers.length === 0) return undefined;
  const families = [cluster, cluster.dualStack ?? []].flat();
  const cilium = subjects.find(({ type }) => type === "cilium")?.content;
  const pool = splitIntoWords(dig(cilium, "ipam", "operator", "clusterPoolIPv4PodCIDRList"));
  const ofBgp = subjects.filter(({ type }) => type.includes("BGP"));
  return {
    ...site,
    cluster,
    workers,
    links: [...new Set(workers.flatMap(vmCidrs).map(ipNetwork))],
    pods: [
      ...(textAt(cilium, "ipam", "mode") === "kubernetes" ? [] : pool),
      ...families.map(({ podNetwork }) => podNetwork),
    ],
    services: families.map(({ serviceNetwork }) => serviceNetwork),
    isImported: cluster.caFingerprint !== undefined || vms.some(isImportedMember),
    hasBgp: ofBgp.length > 0 || isTrueAt(cilium, "bgpControlPlane", "enabled"),
    hasArp: subjects.some(
      ({ type, content }) =>
        type === "L2Advertisement" ||
        (type === "CiliumL2AnnouncementPolicy" && isTrueAt(content, "spec", "loadBalancerIPs")),
    ),
    isMultihop: ofBgp.some(({ content }) =>
      /multihop\w*":(true|[2-9]|\d\d)/i.test(JSON.stringify(content)),
    ),
  };
}
