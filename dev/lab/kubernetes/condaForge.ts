/** Programs from conda-forge, on machines that have micromamba. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt, failure, isOnPath } from "../../support/command";
import { say, step } from "../../support/progress";
import { copyFromPath } from "./onPath";
import type { Source } from "./programs";

/** Installs the packages that follow it into ROOT/prefix. */
export const condaCommand = (root: string): string[] => [
  "micromamba",
  "create",
  "--yes",
  "--quiet",
  "--root-prefix",
  root,
  "--prefix",
  join(root, "prefix"),
  "--override-channels",
  "--channel",
  "conda-forge",
];

/** Copies all programs of a source from its package. Returns false if that is unavailable. */
export async function copyFromCondaForge(source: Source, target: string): Promise<boolean> {
  const { condaPackage } = source;
  if (condaPackage === undefined || !isOnPath("micromamba")) return false;
  const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-conda-"));
  const prefix = join(root, "prefix");
  const command = [...condaCommand(root), "--no-deps", condaPackage];
  try {
    const result = await step(`installing ${condaPackage} from conda-forge`, () =>
      attempt(command),
    );
    if (result.code === 0) return await copyFromPath(source, target, join(prefix, "bin"));
    say(`  ${failure(command, result)}`);
    return false;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
