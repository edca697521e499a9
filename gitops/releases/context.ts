/** A tree that was read, with what the checks of its releases need. */
import type { Tree } from "../tree/walk";
import type { Sources } from "./chart";
import type { Locate } from "./fault";

export interface TreeContext extends Sources {
  tree: Tree;
  locate: Locate;
}
