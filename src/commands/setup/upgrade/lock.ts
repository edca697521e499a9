/** What flake.lock has about the input `pulumi-microvm`. */
import { join } from "node:path";
import { z } from "zod";
import { readJson } from "../../../base/files";

const optional = z.string().optional();
const locked = z.looseObject({
  type: z.string(),
  url: optional,
  rev: optional,
  owner: optional,
  repo: optional,
});
const lockFile = z.object({
  root: z.string(),
  nodes: z.record(
    z.string(),
    z.object({ inputs: z.record(z.string(), z.unknown()).optional(), locked: locked.optional() }),
  ),
});

/** Undefined if there is no such lock file, or no such input. */
export function readLockedInput(project: string): z.infer<typeof locked> | undefined {
  const { root = "", nodes } = lockFile.safeParse(readJson(join(project, "flake.lock"))).data ?? {};
  return nodes?.[String(nodes[root]?.inputs?.["pulumi-microvm"])]?.locked;
}
