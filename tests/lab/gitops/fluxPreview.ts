/** The commit of the preview that the README shows. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { PulumiRunOutput } from "../../../src/commands/pulumi/engine";
import { gitIn } from "../gitOpsSite";
import { recorded } from "../previewRecording";

/** Previews a commit that removes a Deployment and changes a Helm value, and takes it back. */
export async function previewOfCommit(tree: string): Promise<PulumiRunOutput> {
  const edit = (file: string, old: RegExp, text: string): void => {
    const path = join(tree, file);
    writeFileSync(path, readFileSync(path, "utf8").replace(old, text));
  };
  expect(gitIn(tree, "status", "--porcelain")).toBe("");
  edit("apps/hello.yaml", /---\napiVersion: apps\/v1[^]*/, "");
  edit("infrastructure/cilium.yaml", /replicas: 1/, "replicas: 2");
  gitIn(tree, "commit", "--quiet", "--all", "--message", "two operators, and no hello");
  try {
    return await recorded();
  } finally {
    gitIn(tree, "reset", "--quiet", "--keep", "HEAD~");
  }
}
