/** Whether the pools of Ceph find a failure domain for each replica. Pure. */
import { plural } from "../../../contract/plural";
import { nodeLabels } from "../../../site/vm/nodeLabels";
import { dig, listAt, textAt } from "../../tree/json";
import type { Json, JsonMap } from "../../tree/json";
import { CEPH_SPEC } from "../cephDisks";
import type { DiskOwner } from "../cephDisks";
import type { Misfit } from "../fault";
import { maxRawDisks } from "./nodes";
import type { OsdNode } from "./nodes";
import { parseKubeQuantity } from "./requests";

interface Pool {
  name: string;
  /** The key of the values that lists it. */
  list: string;
  path: string[];
  spec: Json | undefined;
}

/** Finds pools with too few failure domains. `stated`: the values without the chart's defaults. */
export function poolMisfits(values: JsonMap, stated: JsonMap, nodes: readonly OsdNode[]): Misfit[] {
  const pools = poolsOf(values);
  return [
    ...[...new Set(pools.map(domainOf))].flatMap((domain) => missingLabels(domain, nodes)),
    ...pools.flatMap((pool) => missingDomains(pool, stated, nodes)),
  ];
}

function poolsOf(values: JsonMap): Pool[] {
  return ["cephBlockPools", "cephFileSystems", "cephObjectStores"].flatMap((list) =>
    listAt(values, list).flatMap((item, index) => {
      const pool = (spec: Json | undefined, ...keys: string[]): Pool => {
        const path = [list, String(index), "spec", ...keys];
        return { name: textAt(item, "name"), list, path, spec };
      };
      const spec = dig(item, "spec");
      if (list === "cephBlockPools") return [pool(spec)];
      return [
        ...["metadataPool", "dataPool"].map((key) => pool(dig(spec, key), key)),
        ...listAt(spec, "dataPools").map((one, place) => pool(one, "dataPools", String(place))),
      ];
    }),
  );
}

const domainOf = ({ spec }: Pool): string => textAt(spec, "failureDomain") || "host";

function missingLabels(domain: string, nodes: readonly OsdNode[]): Misfit[] {
  const missing = nodes.filter(({ vm }) => placeOf(vm, domain) === "");
  return missing.map(({ vm, path }) => ({
    path,
    what: `${vm.hostName} is in no ${domain}, so pools with this failureDomain do not use its OSDs`,
    remedy: `add ${labelOf(domain)} to the VM's labels, with a value other than ${vm.hostName}`,
    isFatal: missing.length === nodes.length,
  }));
}

/** For a setting that the values can have in many places. */
const mentions = (values: JsonMap, setting: RegExp): boolean =>
  setting.test(JSON.stringify(values));

/** An upper bound for the number of failure domains of this kind. */
function countDomains(domain: string, values: JsonMap, nodes: readonly OsdNode[]): number {
  if (domain !== "osd") {
    return new Set(nodes.map(({ vm }) => placeOf(vm, domain)).filter(Boolean)).size;
  }
  if (mentions(values, /osdsPerDevice/)) return Infinity;
  return nodes.reduce((sum, { vm, devices }) => sum + Math.max(devices, maxRawDisks(vm)), 0);
}

/** The domains that a pool needs for all its data, and for a write: Ceph's `min_size`. */
function needsOf({ spec }: Pool, values: JsonMap) {
  const number = (...keys: string[]): number => parseKubeQuantity(dig(spec, ...keys));
  const size = number("replicated", "size");
  const data = number("erasureCoded", "dataChunks");
  const coding = number("erasureCoded", "codingChunks");
  const usual = size > 0 ? Math.ceil(size / 2) : data + Math.min(1, coding - 1);
  const least =
    number("parameters", "min_size") || (mentions(values, /default.min.size/) ? 1 : usual);
  const each = number("replicated", "replicasPerFailureDomain") || 1;
  return {
    all: Math.ceil((size || data + coding) / each),
    least: Math.ceil(least / each),
    key: size > 0 ? ["replicated", "size"] : ["erasureCoded"],
  };
}

function missingDomains(pool: Pool, stated: JsonMap, nodes: readonly OsdNode[]): Misfit[] {
  const domain = domainOf(pool);
  if (!["root", ...LEVELS, "host", "osd"].includes(domain)) {
    const what = `Ceph has no failure domain ${domain}`;
    const remedy = `write one of ${LEVELS.join(", ")}, host, osd`;
    return [{ path: [...pool.path, "failureDomain"], what, remedy, isFatal: true }];
  }
  const found = countDomains(domain, stated, nodes);
  const { all, least, key } = needsOf(pool, stated);
  const hasNoLabels = nodes.length > 0 && nodes.every(({ vm }) => placeOf(vm, domain) === "");
  if (found >= all || hasNoLabels) return [];
  const isFatal = found < least;
  const what =
    `the pool ${pool.name} needs ${plural(all, domain)}, and Ceph has ${found}, so ` +
    (isFatal ? "its writes hang" : "it stays degraded");
  const more = `add storage nodes with a raw volume, for ${plural(all - found, `more ${domain}`)}`;
  const unsafe = found === 1 ? ", requireSafeReplicaSize: false" : "";
  const fewer =
    dig(stated, pool.list) === undefined
      ? `replace this default of the chart: set ${pool.list} to [] or to your own list`
      : `give it replicated: { size: ${found}${unsafe} }`;
  const remedy = found === 0 ? more : `${more}, or ${fewer}`;
  return [{ path: [...pool.path, ...key], what, remedy, isFatal }];
}

/** The failure domains that Rook reads from the labels of a node, the largest first. */
const LEVELS = ["region", "zone", "datacenter", "room", "pod", "pdu", "row", "rack", "chassis"];

const labelOf = (level: string): string =>
  `topology.${["zone", "region"].includes(level) ? "kubernetes" : "rook"}.io/${level}`;

/** The node's failure domain, or empty. An imported node may have a label that the site lacks. */
function placeOf(vm: DiskOwner, domain: string): string {
  if (!LEVELS.includes(domain)) return vm.hostName;
  const place = nodeLabels(vm)[labelOf(domain)];
  if (place === undefined) return vm.import ? vm.hostName : "";
  // Rook drops a label that repeats the host name.
  return place === vm.hostName ? "" : place;
}

/** Warns of topology labels that give two places one name. The operator can skip its check. */
export function topologyLabelMisfits(workers: readonly DiskOwner[]): Misfit[] {
  const places = workers.flatMap((vm) =>
    LEVELS.flatMap((level) => {
      const name = nodeLabels(vm)[labelOf(level)];
      return name === undefined ? [] : [{ level, name }];
    }).map((place, index, own) => ({ ...place, parent: own[index - 1]?.name })),
  );
  return [...new Set(places.map(({ name }) => name))].flatMap((name) => {
    const same = places.filter((one) => one.name === name);
    const levels = [...new Set(same.map(({ level }) => level))];
    const parents = [...new Set(same.flatMap(({ parent }) => parent ?? []))];
    if (levels.length < 2 && parents.length < 2) return [];
    const conflict =
      levels.length > 1 ? `a ${levels.join(" and a ")}` : `in ${parents.join(" and in ")}`;
    const what = `by the labels of the VMs, ${name} is ${conflict}, so a new Ceph gets no OSD`;
    const remedy = "give each of these places its own name";
    return [{ path: [CEPH_SPEC, "storage"], what, remedy, isFatal: false }];
  });
}
