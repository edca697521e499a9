/** Finds the hostPaths in memory that a shutdown of their worker could not copy. Pure. */
import { parseDiskReport } from "../../../clients/kube/diskReport";
import type { FaultAndRemedy } from "../../../contract/faults";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import type { NodeShutdown } from "../../rollout/endingPods";

/** The report of a node that is down is stale. With `onlyTo`, only k0s restarts. */
export function findPathsWithoutRoom(shutdown: NodeShutdown): FaultAndRemedy | undefined {
  if (shutdown.isLeaving === true || shutdown.onlyTo !== undefined) return undefined;
  const paths = shutdown.nodes
    .filter(({ isReady }) => isReady)
    .map(parseDiskReport)
    .filter(({ lacksRoom }) => lacksRoom)
    .flatMap(({ node, inMemory }) => inMemory.map((path) => `${path} on ${node}`));
  if (paths.length === 0) return undefined;
  return {
    what: `a restart would erase ${list(paths)}: that data is in memory, and /var lacks the room`,
    remedy: `Make room in /var, or empty the path, and retry: ${DOCS}/recovery.md#a-full-disk`,
  };
}
