/** What the tests of the cluster's remedies share. */
import { ClusterOperator } from "./operator";
import { members } from "./site";
import type { Site } from "./site";

export const ONE = members("kc1", "kw1");
export const THREE = members("kc1", "kc2", "kc3", "kw1");
export const RECIPIENT = "age1gc07srlaqx99zfrjmupahx6yv94u69y62r9wq60a9saxh4tprqgqwwqtlz";

/** The same key of several VMs. */
export const each = (names: readonly string[], key: string, value: unknown): Site =>
  Object.fromEntries(names.map((name) => [`vms.${name}.${key}`, value]));

/** An operator whose stack has this site. */
export async function operatorOf(site: Site): Promise<ClusterOperator> {
  const operator = new ClusterOperator();
  await operator.up(site);
  return operator;
}
