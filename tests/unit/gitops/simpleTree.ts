/** Trees of plain files, without kustomize: the documents of all files that it would list. */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { stringify } from "yaml";
import { PROGRAMS } from "../../../src/gitops/tree/commands";
import type { CommandRunner, TreePrograms } from "../../../src/gitops/tree/commands";
import { parseGoYaml, parseGoYamlDocuments } from "../../../src/gitops/tree/goYaml";
import { isJsonMap, mapAt, textsAt } from "../../../src/gitops/tree/json";
import type { Json, JsonMap } from "../../../src/gitops/tree/json";

const made: string[] = [];

/** Call it after all tests. */
export function removeTrees(): void {
  for (const directory of made) rmSync(directory, { recursive: true });
}

/** Directory of a new tree: path -> text. */
export function treeOf(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), "tree-"));
  made.push(root);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

/** A copy of the tree of the lab, or of the template. Its path begins with `gitops/`. */
export function siteTree(root: string): string {
  const files = readdirSync(join(root, "gitops"), { recursive: true, encoding: "utf8" })
    .filter((name) => /^(apps|clusters|infrastructure)\/.*yaml$/.test(name))
    .map((name) => join("gitops", name));
  // The lab's tree is the root of its repository.
  const texts = files.map((name): [string, string] => [
    name,
    readFileSync(join(root, name), "utf8").replace(/path: \.\/(?!gitops)/, "path: ./gitops/"),
  ]);
  return treeOf(Object.fromEntries(texts));
}

/** `command` is for programs other than kustomize. */
export function simplePrograms(command: CommandRunner = PROGRAMS.command): TreePrograms {
  return { command, kustomize: (directory) => Promise.resolve(built(directory)) };
}

function built(directory: string, base = "."): string {
  const file = parseGoYaml(readFileSync(join(directory, base, "kustomization.yaml"), "utf8"));
  return textsAt(file, "resources")
    .map((entry) => join(base, entry))
    .flatMap((path) => {
      if (statSync(join(directory, path)).isDirectory()) return built(directory, path);
      const documents = parseGoYamlDocuments(readFileSync(join(directory, path), "utf8"));
      return documents.filter(isJsonMap).map((object) => stringify(annotated(object, path), YAML));
    })
    .join("---\n");
}
const YAML = { version: "1.1", aliasDuplicateObjects: false } as const;

function annotated(object: JsonMap, path: string): Json {
  const origin = { "config.kubernetes.io/origin": `path: ${path}\n` };
  const annotations = { ...mapAt(object, "metadata", "annotations"), ...origin };
  return { ...object, metadata: { ...mapAt(object, "metadata"), annotations } };
}
