/** What follows the files: Git, the lock files and the stack. Each step can be repeated. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gitOutput, runGit } from "../../../base/git";
import { isProgramMissing, outputOf } from "../../../base/process";
import { errorText } from "../../terminal/errors";
import type { Terminal } from "../../terminal/terminal";
import type { NewHost } from "./hosts";
import { hostLines, lockedFetcher } from "./nixText";
import type { GitPin } from "./pin";
import { hostModulePath, writeMissingFiles } from "./repository";
import { ensureStack } from "./stack";

export interface ProjectSetup {
  directory: string;
  project: string;
  stack: string;
  /** Whether the project existed before this command. */
  hasProject: boolean;
  /** With `--add`, the packages and the stack exist, and the selection stays as it is. */
  isAddition: boolean;
  /** The files and folders that Git must track. Other files of the directory may be private. */
  paths: readonly string[];
  /** For `npm install`, if package.json is the user's. */
  packages: readonly string[];
  /** The hosts that keep their own configuration. */
  kept: readonly NewHost[];
  pin: GitPin | undefined;
}

const SOURCES: Readonly<Record<string, string>> = {
  git: "https://git-scm.com/downloads",
  nix: "https://nixos.org/download/",
  npm: "https://nodejs.org/en/download",
  pulumi: "https://www.pulumi.com/docs/install/",
};

/** Runs Git, Nix, npm and Pulumi, and returns the failures. Independent steps go on after one. */
export async function setUpProject(terminal: Terminal, setup: ProjectSetup): Promise<string[]> {
  const { directory: cwd, project, stack, packages } = setup;
  const failures: string[] = [];
  const step = async (command: string, work: () => Promise<unknown>): Promise<boolean> => {
    try {
      await terminal.during(command, work);
      return true;
    } catch (error) {
      const [program = ""] = command.split(" ");
      const isMissing =
        isProgramMissing(error) && error instanceof Error && /^spawn/.test(error.message);
      const cause = isMissing
        ? `${program} is not on PATH. Install it: ${SOURCES[program] ?? ""}`
        : errorText(error).split("\n").filter(Boolean).slice(-8).join("\n    ");
      failures.push(`${command} failed: ${cause}`);
      return false;
    }
  };

  // Nix reads only the files that Git tracks.
  const isTracked = await step("git add", () => trackProjectFiles(setup));
  if (isTracked) await step("nix flake lock", () => lock(setup));
  if (!setup.isAddition) {
    const install = ["install", "--no-audit", "--no-fund", ...packages];
    await step("npm install", () => outputOf("npm", install, { cwd }));
    await step("pulumi stack init", () => ensureStack(cwd, project, stack, !setup.hasProject));
  }
  if (isTracked) await step("git add", () => trackProjectFiles(setup));
  return failures;
}

export async function trackProjectFiles({
  directory: cwd,
  paths,
}: Pick<ProjectSetup, "directory" | "paths">): Promise<void> {
  // 1: a repository has this directory, and does not ignore it. That may be a parent's.
  const { code } = await runGit(cwd, ["check-ignore", "--quiet", "flake.nix"]);
  if (code !== 1 && !existsSync(join(cwd, ".git"))) {
    await gitOutput(cwd, ["init", "--quiet", "--initial-branch=main"]);
  }
  const existing = paths.filter((path) => existsSync(join(cwd, path)));
  // The user's global rules may ignore vendor/ or *.tgz.
  await gitOutput(cwd, ["add", "--force", "--", ...existing]);
}

/** The hosts get the revision of microvm.nix that the VMs have. */
async function lock({ directory: cwd, kept, pin }: ProjectSetup): Promise<void> {
  const features = ["--extra-experimental-features", "nix-command flakes"];
  await outputOf("nix", ["flake", "lock", ...features], { cwd });
  if (kept.length === 0) return;
  const microvm = lockedFetcher(readFileSync(join(cwd, "flake.lock"), "utf8"), "microvm");
  if (microvm === undefined) {
    throw new Error("flake.lock pins no input microvm that a host can fetch; add it to flake.nix");
  }
  const files = kept.map(
    (host) => [hostModulePath(host.name), { content: hostLines(host, microvm, pin) }] as const,
  );
  writeMissingFiles(cwd, new Map(files));
}
