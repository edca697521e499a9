/** Checks the addresses of the pools. Pure. */
import { hasAddress, sizeOf, spansOverlap } from "../../../contract/addressSpans";
import { addressOf, canonical, isCidr, networkOf } from "../../../contract/ip";
import { BLOCKS_SETTING } from "../../../contract/loadBalancer";
import type { Problem } from "../../releases/fault";
import { keyOf } from "../../tree/objects";
import { cidrsOf } from "../facts";
import { isInAllCopies } from "./copies";
import { TEMPLATE, hasAddresses } from "./inventory";
import type { Block, Inventory, Pool, ServiceFault } from "./inventory";

const FROM_SITE = `blocks: \${${BLOCKS_SETTING}:=[]}`;

/** At most one fault for each pool. `pools`: those that have no other warning. */
export function poolFaults(pools: readonly Pool[], inventory: Inventory): ServiceFault[] {
  return pools.flatMap((pool, index) => {
    const faults = (pool.isUnknown ? [] : pool.blocks).flatMap((block, position) => {
      const problem =
        malformed(block) ??
        ofWorker(block, pool, inventory) ??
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

function ofCopies({ text }: Block, pool: Pool, { facts }: Inventory): Problem | undefined {
  if (pool.isDisabled || !isInAllCopies(pool.subject, text, facts)) return undefined;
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

/** With `cluster.loadBalancer`, the pools must have its range, and no addresses around it. */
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
      "postBuild.substituteFrom of its Kustomization";
    return [{ subject: wrong.subject, path: ["spec", "blocks"], what, remedy }];
  }
  if (!isLacking) return [];
  const what = "the tree has no pool with these addresses, so Services stay pending";
  const remedy =
    `copy ${TEMPLATE} into a Kustomization of the tree ` +
    "that has the ConfigMap cluster-settings in postBuild.substituteFrom";
  return [{ path: ["range"], what, remedy }];
}
