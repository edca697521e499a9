/** The programs in the lab's environment: pulumi-microvm, kubectl, helm, age and sops. */
import { existsSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { shellQuoted } from "../../../src/base/shell";
import { attempt } from "../../support/command";
import { kubeconfigFile, labEnvironment, programDirectory } from "./environment";
import { resticDirectory } from "../kubernetes/backupPrograms";
import { addOnDirectory, k0sDirectory } from "../kubernetes/ensure";
import type { Edition } from "../kubernetes/programs";
import { inOperator } from "../machines/network";
import { checkout, labStack, newestDirectory } from "../paths";

/** Links programs that are not built yet too. The shell skips broken links in PATH. */
export function linkPrograms(edition: Edition): void {
  const link = (directory: string, program: string): void => {
    const path = join(programDirectory, program);
    rmSync(path, { force: true });
    symlinkSync(join(directory, program), path);
  };
  for (const program of ["kubectl", "helm", "age", "age-keygen"])
    link(k0sDirectory(edition), program);
  link(addOnDirectory("flux"), "sops");
  link(resticDirectory(), "restic");
  const main = shellQuoted(join(checkout, "bin", "cli", "main.js"));
  const launcher = `#!/bin/sh\nexec node ${main} "$@"\n`;
  writeFileSync(join(programDirectory, "pulumi-microvm"), launcher, { mode: 0o755 });
  if (newestDirectory !== undefined) link(join(newestDirectory, "bin"), "helm");
}

/** Writes the kubeconfig of the stack. Returns false if the stack has no cluster. */
export async function writeKubeconfig(): Promise<boolean> {
  const command = ["pulumi", "stack", "output", "kubeconfig", "--show-secrets"];
  const answer = await attempt(inOperator([...command, "--stack", labStack]), {
    cwd: checkout,
    env: labEnvironment(),
  });
  // Its mode counts only for a new file.
  rmSync(kubeconfigFile, { force: true });
  if (answer.code !== 0) return false;
  writeFileSync(kubeconfigFile, answer.stdout, { mode: 0o600 });
  return existsSync(kubeconfigFile);
}
