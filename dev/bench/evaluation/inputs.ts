/**
 * The inputs of the benchmark's flake, as Git repositories. Nix keeps a locked revision in its
 * store, as it does for a user's inputs. A plain directory would be copied again by each command.
 */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ownFlakeFiles } from "../../../src/commands/setup/init/pin";
import { writeMissingFiles } from "../../../src/commands/setup/init/repository";
import { attempt, run } from "../../support/command";
import { checkout } from "../../lab/paths";
import { encodeNixPath } from "../../../src/site/flakePath";

/** The words after `git`. */
export const COMMIT = [
  "-c",
  "user.name=bench",
  "-c",
  "user.email=bench@example.org",
  "-c",
  "commit.gpgSign=false",
  "-c",
  "gc.auto=0",
  "commit",
  "--quiet",
  "--no-verify",
  "--allow-empty",
  "--message=Edit",
];

/** Commits the files of `from`, with `changes`, to a new repository. Returns its URL for Nix. */
export async function asInput(
  from: string,
  repository: string,
  changes: Record<string, string> = {},
): Promise<string> {
  await run(["git", "init", "--quiet", "--initial-branch=main", repository]);
  const git = async (words: string[], input = ""): Promise<string> => {
    const places = ["--git-dir", join(repository, ".git"), "--work-tree", from];
    return (await run(["git", ...places, ...words], { cwd: from, input })).trim();
  };
  await git(["-c", "core.compression=0", "add", "--all", "-f"]);
  for (const [file, text] of Object.entries(changes)) {
    const blob = await git(["hash-object", "-w", "--stdin"], text);
    await git(["update-index", "--add", "--cacheinfo", `100644,${blob},${file}`]);
  }
  await git(COMMIT);
  return `git+file://${encodeNixPath(repository)}?ref=main&rev=${await git(["rev-parse", "HEAD"])}`;
}

/** A copy of nixpkgs without its large files lacks these. Nothing is built, so stubs suffice. */
const HASKELL = "pkgs/development/haskell-modules/hackage-packages.nix";
export const STUBS_FILE = "pkgs/top-level/stubs.nix";
const STUBS = `final: _:
let
  stub = name: final.runCommand "\${name}-stub" {
    meta.mainProgram = name;
    passthru.compiler.bootstrapAvailable = true;
  } "exit 1";
in
{
  shellcheck = stub "shellcheck";
  shellcheck-minimal = stub "shellcheck";
  pandoc = stub "pandoc";
}
`;

/** The files that complete a reduced copy of nixpkgs. They change nothing in a whole one. */
export function completionOf(nixpkgs: string): Record<string, string> {
  const edited = (file: string, pattern: RegExp, text: string): Record<string, string> => ({
    [file]: readFileSync(join(nixpkgs, file), "utf8").replace(pattern, text),
  });
  const modules = edited("nixos/modules/module-list.nix", /^( *)#(\.\/\S+)/gm, "$1$2");
  if (existsSync(join(nixpkgs, HASKELL))) return modules;
  return {
    ...modules,
    ...edited("pkgs/top-level/stage.nix", /\+\+ overlays$/m, "++ [ (import ./stubs.nix) ] $&"),
    [HASKELL]: "_: _: { }\n",
    [STUBS_FILE]: STUBS,
  };
}

/** The flake of this checkout, in a directory of its own. */
export function currentModules(directory: string): string {
  writeMissingFiles(directory, ownFlakeFiles(checkout));
  return directory;
}

/** The flake at a commit of this checkout. False if a shallow clone lacks the commit. */
export async function modulesAt(commit: string, directory: string): Promise<boolean> {
  const archive = `${directory}.tar`;
  const paths = ["flake.nix", "nixos", "provider/scripts", "templates"];
  const made = await attempt(["git", "archive", "-o", archive, commit, ...paths], {
    cwd: checkout,
  });
  if (made.code !== 0) return false;
  mkdirSync(directory);
  await run(["tar", "-xf", archive, "-C", directory]);
  return true;
}
