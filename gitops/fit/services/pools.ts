/** Checks the addresses of the pools. Pure. */
import { hasAddress, sizeOf, spanOf, spansOverlap } from "../../../contract/addressSpans";
import { addressOf, canonical, ipOfNumber, isCidr, networkOf } from "../../../contract/ip";
import { BLOCKS_SETTING } from "../../../contract/loadBalancer";
import type { Problem } from "../../releases/fault";
import { at, isTrueAt } from "../../tree/json";
import { keyOf } from "../../tree/objects";
import { cidrsOf } from "../facts";
import { isInAllCopies } from "./copies";
import { TEMPLATE, hasAddresses } from "./inventory";
import type { Block, Inventory, Pool, ServiceFault } from "./inventory";

const FROM_SITE = `blocks: \${${BLOCKS_SETTING}:=[]}`;

/** Finds the first malformed, taken or overlapping block of each pool. */
export function poolFaults(pools: readonly Pool[], inventory: Inventory): ServiceFault[] {
  return pools.flatMap((pool, index) => {
    const faults = (pool.isUnknown ? [] : pool.blocks).flatMap((block, position) => {
      const problem =
        malformed(block) ??
        ofWorker(block, pool, inventory) ??
        ofNetwork(block, pool, inventory) ??
        ofCopies(block, pool, inventory) ??
        overlapping(block, pool.blocks.slice(0, position), pools.slice(0, index));
      return problem ? [{ ...problem, subject: pool.subject, path: block.path }] : [];
    });
    return faults.slice(0, 1);
  });
}

function malformed({ text, span }: Block): Problem | undefined {
  const remedy = "write the first and the last address, in this order";
  if (span === undefined) return { what: "a block is no range of addresses", remedy };
  if (!isCidr(text) || networkOf(text) === canonical(text)) return undefined;
  const what = "a network has host bits, so the block begins below this address";
  return { what, remedy: `${remedy}, or the address of the network` };
}

/** A worker and the node that announces the Service would both answer for the address. */
function ofWorker(
  { span }: Block,
  { isOfCilium, isDisabled }: Pool,
  { facts, policies, subjects }: Inventory,
): Problem | undefined {
  const isAnnounced = isOfCilium
    ? policies.length > 0
    : subjects.some(({ type }) => type === "L2Advertisement");
  if (span === undefined || !isAnnounced || isDisabled) return undefined;
  const worker = facts.workers.find((vm) =>
    cidrsOf(vm).some((cidr) => hasAddress([span], addressOf(cidr))),
  );
  if (worker === undefined) return undefined;
  return {
    what: `a Service can take the address of ${worker.name}, and then two machines answer for it`,
    remedy: "choose free addresses",
  };
}

/** Whether Cilium leaves out the first and the last address of the block. */
export const skipsEnds = ({ text, span }: Block, { subject }: Pool): boolean =>
  at(subject.content, "spec", "allowFirstLastIPs") === "No" &&
  isCidr(text) &&
  span !== undefined &&
  sizeOf(span) > 2n;

/** Clients do not connect to the first or the last address of their own IPv4 network. */
function ofNetwork(block: Block, pool: Pool, { facts }: Inventory): Problem | undefined {
  const { span } = block;
  if (span === undefined || pool.isDisabled) return undefined;
  const skipped = skipsEnds(block, pool) ? [span.first, span.last] : [];
  // MetalLB then leaves out the addresses that end with .0 or .255.
  const avoidsBuggy = isTrueAt(pool.subject.content, "spec", "avoidBuggyIPs");
  const end = facts.links
    .flatMap((link) => spanOf(link) ?? [])
    .filter((link) => link.family === 4 && sizeOf(link) > 2n)
    .flatMap(({ first, last }) => [first, last].filter((one) => !skipped.includes(one)))
    .map((one) => ipOfNumber(Number(one)))
    .find((one) => hasAddress([span], one) && !(avoidsBuggy && /\.(0|255)$/.test(one)));
  if (end === undefined) return undefined;
  return {
    what: "a Service can take the network or broadcast address of the workers' network",
    remedy: `write the first and the last address of the block, and leave out ${end}`,
  };
}

/** One end that is the same in all copies is enough: their blocks then overlap there. */
function ofCopies({ text, span }: Block, pool: Pool, { facts }: Inventory): Problem | undefined {
  const ends = span?.family === 4 ? [text, ipOfNumber(Number(span.last))] : [text];
  const isCommon = ends.some((end) => isInAllCopies(pool.subject, end, facts));
  if (pool.isDisabled || !isCommon) return undefined;
  return {
    what: `all ${facts.copies?.count ?? 0} copies would announce the same addresses`,
    remedy: pool.isOfCilium
      ? `move them to cluster.loadBalancer.range of the site, and replace the pool and its ` +
        `policy by ${TEMPLATE}`
      : "name the first and the last one in copies.addresses, and use these variables",
  };
}

function overlapping(
  { span }: Block,
  earlierBlocks: readonly Block[],
  earlierPools: readonly Pool[],
): Problem | undefined {
  const overlaps = (blocks: readonly Block[]): boolean =>
    blocks.some((other) => span && other.span && spansOverlap(span, other.span));
  const pool = earlierPools.find(({ blocks }) => overlaps(blocks));
  if (pool === undefined && !overlaps(earlierBlocks)) return undefined;
  const other = pool ? `the pool ${keyOf(pool.subject.content).name}` : "another one of this pool";
  return {
    what: `a block overlaps ${other}, so the pool may assign no address`,
    remedy: "keep each address in one block",
  };
}

/** Finds a MetalLB without a pool, which assigns no address. */
export function metalLbFaults({ metalLb, pools, isPartial }: Inventory): ServiceFault[] {
  if (metalLb === undefined || metalLb.release?.isIncomplete === true) return [];
  if (isPartial || pools.some(hasAddresses)) return [];
  const what = "MetalLB has no pool with addresses, so Services stay pending";
  const remedy = "add an IPAddressPool with free addresses, and an L2Advertisement";
  return [{ subject: metalLb, path: [], what, remedy }];
}

/** Checks that the pools have the range of `cluster.loadBalancer`, and no addresses around it. */
export function rangeFaults({ facts, pools, isPartial }: Inventory): ServiceFault[] {
  const range = facts.cluster.loadBalancer?.range;
  const own = pools.filter(({ isOfCilium }) => isOfCilium);
  if (range === undefined) return [];
  const countIn = ({ spans }: Pool): number => range.filter((one) => hasAddress(spans, one)).length;
  const isLarger = (pool: Pool): boolean =>
    countIn(pool) > 0 &&
    pool.spans.some(
      (span) =>
        span.family === 4 && sizeOf(span) > range.filter((one) => hasAddress([span], one)).length,
    );
  const isCovered = range.every((one) => own.some(({ spans }) => hasAddress(spans, one)));
  const isLacking = !isCovered && !isPartial && own.every(({ isUnknown }) => !isUnknown);
  const nearest =
    own.find((pool) => countIn(pool) > 0) ?? own.find((pool) => !hasAddresses(pool)) ?? own[0];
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
    `copy ${TEMPLATE} into a Kustomization of the tree ` +
    "that has the ConfigMap cluster-settings in postBuild.substituteFrom";
  return [{ path: ["range"], what, remedy }];
}
