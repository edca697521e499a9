/** A tree that was read, with what the checks of its releases need. */
import type { FluxTree } from "../tree/walk";
import type { ChartSources } from "./chart";
import type { Locate } from "./fault";

export interface FluxTreeContext extends ChartSources {
  tree: FluxTree;
  locate: Locate;
}
