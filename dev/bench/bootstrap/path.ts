/**
 * What an `up` from nothing to a cluster that Flux runs waits for on its longest path: after the
 * last node is Ready, storage, then the Git server, then Flux. Pure.
 */
import type { Path, Segment } from "../cluster/path";

/** Seconds since 1970. */
export interface Span {
  what: string;
  from: number;
  to: number;
}

/**
 * The path of the cluster, whose last part is what follows the last node, and then the spans, one
 * after another. Each span counts from the end of the one before, if they overlap.
 */
export function bootstrapPath(cluster: Path, spans: readonly Span[], ended: number): Path {
  const rest = cluster.between.at(-1)?.seconds ?? 0;
  const waits: Segment[] = [...cluster.waits];
  const between: Segment[] = cluster.between.slice(0, -1);
  let at = ended - rest;
  for (const { what, from, to } of spans) {
    const start = Math.max(at, from);
    between.push({ what: `before ${what}`, seconds: start - at });
    waits.push({ what, seconds: Math.max(0, to - start) });
    at = Math.max(start, to);
  }
  between.push({ what: "after Flux has applied the commit", seconds: ended - at });
  return { waits, between };
}
