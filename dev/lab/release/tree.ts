/** The GitOps tree of a recording. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments, stringify } from "yaml";
import { z } from "zod";
import { run } from "../../support/command";
import { writeGitOpsTree } from "../standIns/gitops";

const MANIFESTS = join("clusters", "lab", "flux-system", "gotk-components.yaml");

/**
 * Makes a repository with the lab's tree. Flux's CRDs keep only their names and defaults: the
 * state, the backup and the Git server each store a copy of them.
 */
export async function makeTree(directory: string): Promise<void> {
  await writeGitOpsTree(directory);
  const file = join(directory, MANIFESTS);
  const documents = parseAllDocuments(readFileSync(file, "utf8"));
  writeFileSync(file, documents.map((one) => stringify(abridged(one.toJS()))).join("---\n"));
  const identity = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
  const git = (...words: string[]): Promise<string> =>
    run(["git", "-C", directory, ...identity, ...words]);
  await git("init", "--quiet", "--initial-branch=main");
  await git("add", "--all");
  await git("commit", "--quiet", "--no-gpg-sign", "--message=The lab's tree");
}

const definition = z.looseObject({
  kind: z.literal("CustomResourceDefinition"),
  metadata: z.object({ name: z.string() }),
  spec: z.looseObject({
    versions: z.array(
      z.object({
        name: z.string(),
        served: z.boolean(),
        storage: z.boolean(),
        subresources: z.unknown().optional(),
        schema: z.object({ openAPIV3Schema: z.unknown() }),
      }),
    ),
  }),
});

const ANY_OBJECT = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

function abridged(object: unknown): unknown {
  const crd = definition.safeParse(object).data;
  for (const { schema } of crd?.spec.versions ?? []) {
    schema.openAPIV3Schema = defaultsOf(schema.openAPIV3Schema) ?? ANY_OBJECT;
  }
  return crd ?? object;
}

const node = z.object({
  type: z.string().optional(),
  default: z.unknown().optional(),
  properties: z.record(z.string(), z.unknown()).default({}),
});

/** A schema that accepts everything and sets the same defaults. Undefined if there are none. */
function defaultsOf(schema: unknown): object | undefined {
  const { properties: all, ...own } = node.parse(schema);
  const kept = Object.entries(all)
    .map(([name, property]) => [name, defaultsOf(property)] as const)
    .filter(([, property]) => property !== undefined);
  if (own.default === undefined && kept.length === 0) return undefined;
  if (own.type !== "object") return own;
  const properties = Object.fromEntries(kept);
  return { ...own, properties, ...ANY_OBJECT };
}
