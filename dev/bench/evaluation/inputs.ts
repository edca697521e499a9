/**
 * The inputs of the benchmark's flake, as Git repositories. Nix keeps a locked revision in its
 * store, as it does for a user's inputs. A plain directory would be copied again by each command.
 */
import { join } from "node:path";
import { ownFlakeFiles } from "../../../src/commands/setup/init/pin";
import { writeMissingFiles } from "../../../src/commands/setup/init/repository";
import { run } from "../../support/command";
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

/** Commits the files of `from` to a new repository. Returns its URL for Nix. */
export async function asInput(from: string, repository: string): Promise<string> {
  await run(["git", "init", "--quiet", "--initial-branch=main", repository]);
  const git = async (words: string[]): Promise<string> => {
    const places = ["--git-dir", join(repository, ".git"), "--work-tree", from];
    return (await run(["git", ...places, ...words], { cwd: from })).trim();
  };
  await git(["-c", "core.compression=0", "add", "--all", "-f"]);
  await git(COMMIT);
  return `git+file://${encodeNixPath(repository)}?ref=main&rev=${await git(["rev-parse", "HEAD"])}`;
}

/** The flake of this checkout, in a directory of its own. */
export function currentModules(directory: string): string {
  writeMissingFiles(directory, ownFlakeFiles(checkout));
  return directory;
}
