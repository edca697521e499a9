/** The programs that a site needs on this machine, and the commands that install them. */
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { findProgram } from "../../base/programs";
import type { SiteModel } from "../../site/model";
import { here } from "./finding";
import type { Finding } from "./finding";

/**
 * nixpkgs has only older versions. The installer includes the language host for Node. Without the
 * option, it fails if the shell's startup file is read-only, as with home-manager.
 */
export const GET_PULUMI =
  "curl -fsSL https://get.pulumi.com | sh -s -- --no-edit-path && " +
  'export PATH="$HOME/.pulumi/bin:$PATH"';

/** Adds the directory of Pulumi's installer to PATH, if Pulumi is there and not on PATH. */
export function useInstalledPulumi(environment = process.env, home = homedir()): void {
  const path = environment["PATH"] ?? "";
  const installed = join(home, ".pulumi", "bin");
  if (findProgram("pulumi", path) !== undefined) return;
  if (findProgram("pulumi", installed) === undefined) return;
  environment["PATH"] = [path, installed].filter(Boolean).join(delimiter);
}

export const GET_NIX =
  "Install it with: curl -fsSL https://nixos.org/nix/install | sh -s -- --daemon\n  " +
  "To upgrade it, run as root: nix upgrade-nix. On NixOS, upgrade the system instead.";

/** Installs from nixos-unstable, because the user's release of nixpkgs may have Helm 3. */
export const fromNixpkgs = (attribute: string): string =>
  "nix --extra-experimental-features 'nix-command flakes' profile install " +
  `'github:NixOS/nixpkgs/nixos-unstable#${attribute}'`;

/** The remedy for a missing program, by its attribute in nixpkgs. */
export const install = (attribute: string): string => `Run: ${fromNixpkgs(attribute)}`;

/** A finding if the program is not on PATH. `use` completes "PROGRAM is not on PATH: ". */
export function missing(program: string, attribute: string, use: string): Finding[] {
  if (findProgram(program) !== undefined) return [];
  return [here(`${program} is not on PATH: ${use}`, install(attribute))];
}

/** Reports missing programs that `up` does not run, but the operator of this site does. */
export function optionalPrograms({ cluster, gitOps }: SiteModel): Finding[] {
  const hasTree = gitOps?.tree !== undefined;
  const needsAge = cluster?.backup !== undefined || hasTree;
  return [
    ...(cluster === undefined ? [] : missing("kubectl", "kubectl", "it operates the cluster")),
    ...(needsAge ? missing("age", "age", "it opens backups, and age-keygen makes keys") : []),
    ...(hasTree ? missing("flux", "fluxcd", "it writes the manifests of Flux") : []),
  ];
}
