/** Finds the key of the template in the `.sops.yaml` of a tree. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** It has the form of a key, but sops rejects its checksum. */
export const EXAMPLE_AGE_KEY = /\bage1q{20}\w*/g;

/** Warns if `.sops.yaml` still has the key. It matters only when a file is encrypted. */
export function exampleAgeKeyWarnings(tree: string): string[] {
  const file = join(tree, ".sops.yaml");
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return [];
  const lines = readFileSync(file, "utf8").split("\n");
  const line = lines.findIndex((text) => text.replace(/#.*/, "").search(EXAMPLE_AGE_KEY) >= 0) + 1;
  if (line === 0) return [];
  return [
    `${file}:${line} has the example key of the template, for which sops cannot encrypt; ` +
      "replace it with the output of: age-keygen -y KEY_FILE",
  ];
}
