/** Checks the addresses of the pools. Pure. */
import { hasIpInSpans, spanSize, parseIpSpan, spansOverlap } from "../../../contract/addressSpans";
import { ipOfCidr, canonicalIp, intToIpv4, isCidr, ipNetwork } from "../../../contract/ip";
import { IP_POOL_SETTING } from "../../../contract/loadBalancer";
import type { ValueIssue } from "../../releases/fault";
import { dig, isTrueAt } from "../../tree/json";
import { kubeKey } from "../../tree/objects";
import { vmCidrs } from "../facts";
import { treeChecks } from "../treeChecks";
import { IP_POOL_TEMPLATE, hasPoolBlocks } from "./inventory";
import type { IpBlock, IpInventory, IpPool, ServiceFault } from "./inventory";

const FROM_SITE = `blocks: \${${IP_POOL_SETTING}:=[]}`;

/** Finds the first malformed, taken or overlapping block of each pool. */
export function ipPoolFaults(pools: readonly IpPool[], inventory: IpInventory): ServiceFault[] {
  return pools.flatMap((pool, index) => {
    const faults = (pool.isUnknown ? [] : pool.blocks).flatMap((block, position) => {
      const problem =
        malformed(block) ??
        ofWorker(block, pool, inventory) ??
        ofNetwork(block, pool, inventory) ??
        treeChecks(inventory.facts).poolBlockIssue(block, pool, inventory) ??
        overlapping(block, pool.blocks.slice(0, position), pools.slice(0, index));
      return problem ? [{ ...problem, subject: pool.subject, path: block.path }] : [];
    });
    return faults.slice(0, 1);
  });
}

function malformed({ text, span }: IpBlock): ValueIssue | undefined {
  const remedy = "write the first and the last address, in this order";
  if (span === undefined) return { what: "a block is no range of addresses", remedy };
  if (!isCidr(text) || ipNetwork(text) === canonicalIp(text)) return undefined;
  const what = "a network has host bits, so the block begins below this address";
  return { what, remedy: `${remedy}, or the address of the network` };
}

/** A worker and the node that announces the Service would both answer for the address. */
function ofWorker(
  { span }: IpBlock,
  { isOfCilium, isDisabled }: IpPool,
  { facts, policies, subjects }: IpInventory,
): ValueIssue | undefined {
  const isAnnounced = isOfCilium
    ? policies.length > 0
    : subjects.some(({ type }) => type === "L2Advertisement");
  if (span === undefined || !isAnnounced || isDisabled) return undefined;
  const worker = facts.workers.find((vm) =>
    vmCidrs(vm).some((cidr) => hasIpInSpans([span], ipOfCidr(cidr))),
  );
  if (worker === undefined) return undefined;
  return {
    what: `a Service can take the address of ${worker.name}, and then two machines answer for it`,
    remedy: "choose free addresses",
  };
}

/** Whether Cilium leaves out the first and the last address of the block. */
export const skipsFirstAndLastIp = ({ text, span }: IpBlock, { subject }: IpPool): boolean =>
  dig(subject.content, "spec", "allowFirstLastIPs") === "No" &&
  isCidr(text) &&
  span !== undefined &&
  spanSize(span) > 2n;

/** Clients do not connect to the first or the last address of their own IPv4 network. */
function ofNetwork(block: IpBlock, pool: IpPool, { facts }: IpInventory): ValueIssue | undefined {
  const { span } = block;
  if (span === undefined || pool.isDisabled) return undefined;
  const skipped = skipsFirstAndLastIp(block, pool) ? [span.first, span.last] : [];
  // MetalLB then leaves out the addresses that end with .0 or .255.
  const avoidsBuggy = isTrueAt(pool.subject.content, "spec", "avoidBuggyIPs");
  const end = facts.links
    .flatMap((link) => parseIpSpan(link) ?? [])
    .filter((link) => link.family === 4 && spanSize(link) > 2n)
    .flatMap(({ first, last }) => [first, last].filter((one) => !skipped.includes(one)))
    .map((one) => intToIpv4(Number(one)))
    .find((one) => hasIpInSpans([span], one) && !(avoidsBuggy && /\.(0|255)$/.test(one)));
  if (end === undefined) return undefined;
  return {
    what: "a Service can take the network or broadcast address of the workers' network",
    remedy: `write the first and the last address of the block, and leave out ${end}`,
  };
}

function overlapping(
  { span }: IpBlock,
  earlierBlocks: readonly IpBlock[],
  earlierPools: readonly IpPool[],
): ValueIssue | undefined {
  const overlaps = (blocks: readonly IpBlock[]): boolean =>
    blocks.some((other) => span && other.span && spansOverlap(span, other.span));
  const pool = earlierPools.find(({ blocks }) => overlaps(blocks));
  if (pool === undefined && !overlaps(earlierBlocks)) return undefined;
  const other = pool
    ? `the pool ${kubeKey(pool.subject.content).name}`
    : "another one of this pool";
  return {
    what: `a block overlaps ${other}, so the pool may assign no address`,
    remedy: "keep each address in one block",
  };
}

/** Finds a MetalLB without a pool, which assigns no address. */
export function metalLbFaults({ metalLb, pools, isPartial }: IpInventory): ServiceFault[] {
  if (metalLb === undefined || metalLb.release?.isIncomplete === true) return [];
  if (isPartial || pools.some(hasPoolBlocks)) return [];
  const what = "MetalLB has no pool with addresses, so Services stay pending";
  const remedy = "add an IPAddressPool with free addresses, and an L2Advertisement";
  return [{ subject: metalLb, path: [], what, remedy }];
}

/** Checks that the pools have the range of `cluster.loadBalancer`, and no addresses around it. */
export function ipPoolRangeFaults({ facts, pools, isPartial }: IpInventory): ServiceFault[] {
  const range = facts.cluster.loadBalancer?.range;
  const own = pools.filter(({ isOfCilium }) => isOfCilium);
  if (range === undefined) return [];
  const countIn = ({ spans }: IpPool): number =>
    range.filter((one) => hasIpInSpans(spans, one)).length;
  const isLarger = (pool: IpPool): boolean =>
    countIn(pool) > 0 &&
    pool.spans.some(
      (span) =>
        span.family === 4 &&
        spanSize(span) > range.filter((one) => hasIpInSpans([span], one)).length,
    );
  const isCovered = range.every((one) => own.some(({ spans }) => hasIpInSpans(spans, one)));
  const isLacking = !isCovered && !isPartial && own.every(({ isUnknown }) => !isUnknown);
  const nearest =
    own.find((pool) => countIn(pool) > 0) ?? own.find((pool) => !hasPoolBlocks(pool)) ?? own[0];
  const wrong = own.find(isLarger) ?? (isLacking ? nearest : undefined);
  if (wrong !== undefined) {
    const what = "its addresses differ from cluster.loadBalancer.range";
    const remedy =
      `write ${FROM_SITE}, and list the ConfigMap cluster-settings in ` +
      "postBuild.substituteFrom of its Kustomization. If that ConfigMap is your own, write " +
      "the range into blocks instead";
    return [{ subject: wrong.subject, path: ["spec", "blocks"], what, remedy }];
  }
  if (!isLacking) return [];
  const what = "the tree has no pool with these addresses, so Services stay pending";
  const remedy =
    `copy ${IP_POOL_TEMPLATE} into a Kustomization of the tree ` +
    "that has the ConfigMap cluster-settings in postBuild.substituteFrom";
  return [{ path: ["range"], what, remedy }];
}
