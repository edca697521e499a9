/**
 * Programs for guests that are not in a Nix store: the lab's k0s with the programs of Kubernetes,
 * and this project's scripts for units. Hosts have them in /usr/local/lib/pulumi-microvm-lab, and
 * mount that directory read-only into each guest:
 *   kubernetes/              the lab's cache on this machine
 *   programs/k0s             a link to the directory with k0s, in kubernetes/
 *   programs/flux            the same for Flux's controllers
 *   programs/gitea           the same for Gitea
 *   programs/pods            only with real pods: the same for lab/pods/programs.ts
 *   programs/node, programs/restic   the same for the backups
 *   programs/postgres        only in a scenario that needs it: lab/pods/postgres.ts
 *   programs/k0s-condition, programs/k0s-backup-timer, programs/k0s-retain-watch,
 *   programs/backup-timer, programs/host-paths-boot, programs/k0s-disk-watch,
 *   programs/k0s-name-holder
 * The programs may be built after the hosts. Until then, their links are broken.
 */
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { assembleScript } from "../../../src/clients/ssh/script";
import { guestNodeDirectory, resticDirectory } from "../kubernetes/backupPrograms";
import { addOnDirectory, k0sDirectory } from "../kubernetes/ensure";
import type { Edition } from "../kubernetes/programs";
import { HOSTS, type LabHost } from "../machines/network";
import { directoryOf, stateDirectory } from "../paths";

const SCRIPTS = [
  "k0s-condition",
  "k0s-backup-timer",
  "k0s-retain-watch",
  "k0s-name-holder",
  "backup-timer",
  "host-paths-boot",
  "k0s-disk-watch",
];
const OPTIONAL = ["pods", "postgres"] as const;
type Optional = (typeof OPTIONAL)[number];

/** Has the links of the optional programs too, for a host that is made anew. */
const added = join(stateDirectory, "added-programs");

const programsOn = (host: LabHost): string =>
  join(directoryOf(host), "root/usr/local/lib/pulumi-microvm-lab/programs");

/** Brings the programs of a host up to date. Its running guests see them too. */
export function ensureGuestPrograms(host: LabHost, edition: Edition): void {
  const programs = programsOn(host);
  link(programs, "k0s", k0sDirectory(edition));
  link(programs, "flux", addOnDirectory("flux"));
  link(programs, "gitea", addOnDirectory("gitea"));
  link(programs, "node", guestNodeDirectory());
  link(programs, "restic", resticDirectory());
  for (const name of OPTIONAL.filter(hasGuestProgram)) {
    link(programs, name, fs.readlinkSync(join(added, name)));
  }
  for (const name of SCRIPTS) {
    fs.writeFileSync(join(programs, name), assembleScript(name));
  }
}

export const hasGuestProgram = (name: Optional): boolean =>
  fs.lstatSync(join(added, name), { throwIfNoEntry: false }) !== undefined;

/** Gives all guests a directory of `kubernetesDirectory`. */
export function addGuestProgram(name: Optional, directory: string): void {
  for (const place of [...HOSTS.map(programsOn), added]) link(place, name, directory);
}

export function removeAddedPrograms(): void {
  for (const place of [...HOSTS.map(programsOn), added]) {
    for (const name of OPTIONAL) fs.rmSync(join(place, name), { force: true });
  }
}

function link(place: string, name: string, target: string): void {
  const path = join(place, name);
  fs.mkdirSync(place, { recursive: true });
  fs.rmSync(`${path}.new`, { force: true });
  fs.symlinkSync(join("..", "kubernetes", basename(target)), `${path}.new`);
  fs.renameSync(`${path}.new`, path);
}
