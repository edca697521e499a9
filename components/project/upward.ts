import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

/** A directory and all its parents, the nearest first. */
export function upward(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...upward(parent)];
}

/** The nearest directory with a Pulumi project: `directory` or one of its parents. */
export function nearestProject(directory: string): string | undefined {
  return upward(directory).find((one) => projectFile(one) !== undefined);
}

/** The project file in `directory` itself. */
export function projectFile(directory: string): string | undefined {
  const names = ["Pulumi.yaml", "Pulumi.yml"];
  return names.map((name) => join(directory, name)).find((file) => existsSync(file));
}
