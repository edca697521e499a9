/** Programs from the packages of Debian. They run in the lab's guests, which have its libraries. */
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { step } from "../../support/progress";
import { extractPackage } from "../install/debian";
import type { Source } from "./programs";

/** Copies all programs of a source from its package. Returns false if it has none. */
export async function copyFromDebian(source: Source, target: string): Promise<boolean> {
  const { debianPackage, programs } = source;
  if (debianPackage === undefined) return false;
  const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-debian-"));
  try {
    await step(`unpacking ${debianPackage} of Debian`, () => extractPackage(debianPackage, root));
    for (const name of programs) copyFileSync(join(root, "usr", "bin", name), join(target, name));
    return true;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
