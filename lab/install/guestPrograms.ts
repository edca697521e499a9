/**
 * Programs for guests that are not in a Nix store: the lab's k0s with the programs of Kubernetes,
 * and this project's scripts for units. Hosts have them in /usr/local/lib/pulumi-microvm-lab, and
 * mount that directory read-only into each guest:
 *   kubernetes/              the lab's cache on this machine
 *   programs/k0s             a link to the directory with k0s, in kubernetes/
 *   programs/flux            the same for Flux's controllers
 *   programs/gitea           the same for Gitea
 *   programs/k0s-condition, programs/k0s-backup-timer
 * The programs may be built after the hosts. Until then, their links are broken.
 */
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { assembleScript } from "../../clients/ssh/script";
import { addOnDirectory, k0sDirectory } from "../kubernetes/ensure";
import type { Edition } from "../kubernetes/programs";

/** Brings the programs below the root of a host up to date. Its running guests see them too. */
export function ensureGuestPrograms(root: string, edition: Edition): void {
  const programs = join(root, "usr", "local", "lib", "pulumi-microvm-lab", "programs");
  mkdirSync(programs, { recursive: true });
  const targets = {
    k0s: k0sDirectory(edition),
    flux: addOnDirectory("flux"),
    gitea: addOnDirectory("gitea"),
  };
  for (const [name, target] of Object.entries(targets)) {
    const link = join(programs, name);
    rmSync(`${link}.new`, { force: true });
    symlinkSync(join("..", "kubernetes", basename(target)), `${link}.new`);
    renameSync(`${link}.new`, link);
  }
  for (const name of ["k0s-condition", "k0s-backup-timer"]) {
    writeFileSync(join(programs, name), assembleScript(name));
  }
}
