/** The programs that a site needs on this machine, and the commands that install them. */
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { runProgram } from "../../base/process";
import { findProgram } from "../../base/programs";
import { compareVersions } from "../../base/version";
import type { FaultAndRemedy } from "../../contract/faults";
import type { SiteModel } from "../../site/model";

let addedPulumi: string | undefined;

/** The path of Pulumi, if only `addPulumiToPath` has made it available. */
export const pulumiOutsidePath = (): string | undefined => addedPulumi;

/** Adds the directory of Pulumi's installer to PATH, if Pulumi is there and not on PATH. */
export function addPulumiToPath(environment = process.env, home = homedir()): void {
  const path = environment["PATH"] ?? "";
  const installed = join(home, ".pulumi", "bin");
  if (findProgram("pulumi", path) !== undefined) return;
  if (findProgram("pulumi", installed) === undefined) return;
  addedPulumi = join(installed, "pulumi");
  environment["PATH"] = [path, installed].filter(Boolean).join(delimiter);
}

export const INSTALL_NIX_REMEDY =
  "Install it from https://nixos.org/download/\n  " +
  "To upgrade it, run as root: nix upgrade-nix. On NixOS, upgrade the system instead.";

/**
 * Starts a shell in which these packages of nixpkgs precede all other versions. In the user's
 * profile, they would conflict with an older version, and `nix-env` refuses a profile that
 * `nix profile` has changed. It names the release, because the user's own may have older tools.
 */
const nixShellCommand = (...attributes: string[]): string =>
  "nix --extra-experimental-features 'nix-command flakes' shell " +
  attributes.map((one) => `'github:NixOS/nixpkgs/nixos-26.11#${one}'`).join(" ");

/** The remedy for missing or old programs, by their attributes in nixpkgs. */
export const installRemedy = (...attributes: string[]): string =>
  `Work in the shell that this starts: ${nixShellCommand(...attributes)}`;

/** nixpkgs has the language host in a package of its own. Pulumi downloads its other plugins. */
export const INSTALL_PULUMI_REMEDY = installRemedy("pulumi", "pulumiPackages.pulumi-nodejs");

/** A finding if the program is not on PATH. `use` completes "PROGRAM is not on PATH: ". */
export function checkOnPath(program: string, attribute: string, use: string): DoctorFinding[] {
  if (findProgram(program) !== undefined) return [];
  return [localFinding(`${program} is not on PATH: ${use}`, installRemedy(attribute))];
}

const VERSION_MS = 30_000;

/** Since 0.17.1, restic's exit code tells a missing repository from a wrong key or password. */
export async function checkRestic(use: string): Promise<DoctorFinding[]> {
  const missing = checkOnPath("restic", "restic", use);
  if (missing.length > 0) return missing;
  const { code, stdout } = await runProgram("restic", ["version"], { timeoutMs: VERSION_MS });
  const [, version] = /^restic (\d+\.\d+\.\d+)/.exec(stdout) ?? [];
  const unfit = (what: string): DoctorFinding[] => [
    localFinding(`${what}: ${use}`, installRemedy("restic")),
  ];
  if (code !== 0 || version === undefined) {
    return unfit('"restic version" prints no version, and 0.17.1 or newer is required');
  }
  const isOld = compareVersions(version, "0.17.1") < 0;
  return isOld ? unfit(`restic ${version} is older than 0.17.1`) : [];
}

/** Reports missing programs that `up` does not run, but the operator of this site does. */
export function checkOptionalPrograms({ cluster, gitOps }: SiteModel): DoctorFinding[] {
  const hasTree = gitOps?.tree !== undefined;
  const needsAge = cluster?.backup !== undefined || hasTree;
  return [
    ...(cluster === undefined ? [] : checkOnPath("kubectl", "kubectl", "it operates the cluster")),
    ...(needsAge ? checkOnPath("age", "age", "it opens backups, and age-keygen makes keys") : []),
    ...(hasTree ? checkOnPath("flux", "fluxcd", "it writes the manifests of Flux") : []),
  ];
}

/** Something that is missing or wrong. */
export interface DoctorFinding extends FaultAndRemedy {
  /** `this machine`, or the name of a host. */
  where: string;
}

export const localFinding = (what: string, remedy: string): DoctorFinding => ({
  where: "this machine",
  what,
  remedy,
});
