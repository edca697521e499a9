/** Finds the node that each alias of YAML stands for. Pure. */
import { isAlias, isCollection, isNode, isPair } from "yaml";
import type { Alias } from "yaml";

/** It takes one pass, without recursion. The library searches the whole document for each alias. */
export class YamlAliasTargets {
  private readonly anchors = new Map<string, unknown>();
  private readonly targets = new Map<Alias, unknown>();

  /** Resolves the aliases of a document. The anchors of earlier documents stay valid. */
  add(contents: unknown): void {
    const pending = [contents];
    while (pending.length > 0) {
      const node = pending.pop();
      if (isAlias(node)) this.targets.set(node, this.anchors.get(node.source));
      else if (isNode(node) && node.anchor !== undefined) this.anchors.set(node.anchor, node);
      if (isPair(node)) pending.push(node.value, node.key);
      else if (isCollection(node)) for (const item of node.items.toReversed()) pending.push(item);
    }
  }

  /** Undefined if the alias has no anchor. */
  get(alias: Alias): unknown {
    return this.targets.get(alias);
  }
}
