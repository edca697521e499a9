/**
 * Holds the NixOS modules to the release of this package. A repository has both, and the program
 * relies on the units and the scripts of its own release. Files are compared, and no numbers,
 * because two commits can have the same version.
 */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { listNixFolders, packageDirectory } from "../base/packageFiles";
import { tryReadFile } from "../base/files";
import { ownProjectCommand } from "../contract/commands";
import { InputError, errorText } from "../contract/errors";
import { list } from "../contract/plural";
import { fileTypeAt, listPathsBelow } from "./files";
import { isRelativeFlakeInput, resolveFlakeInput } from "./metadata";
import type { FlakeLockNode, LockGraph } from "./metadata";
import { fetchLockedTree, nixErrorSummary } from "./nix";
import type { RunShell } from "./nix";
import type { FlakeSnapshot } from "./source";

const NAME = "pulumi-microvm";
const HOST_PIN = /^ *pulumi-microvm = (?:builtins\.fetchGit \{[^{}]*rev = "(\w+)"|\.\/pulumi-)/m;
const UPGRADE = ownProjectCommand("upgrade");

/**
 * Throws an InputError if the flake has the modules of another release. Returns the warnings about
 * hosts with their own configuration, whose systems `up` does not build.
 */
export async function checkOwnModules(inspect: RunShell, flake: FlakeSnapshot): Promise<string[]> {
  const input = findOwnInput(flake.inputs);
  if (input === undefined) return [];
  const directory = join(flake.path, flake.directory);
  const other = findOtherModuleFile(await locateInput(inspect, directory, input));
  if (other !== undefined) {
    throw new InputError(
      `the flake's input ${NAME} is not the release that npm has installed: ${other} differs\n` +
        "  After a pull or a change of the branch, run: npm ci\n" +
        `  Otherwise, run: ${UPGRADE}`,
    );
  }
  const hosts = listOutdatedHostModules(directory, input.locked?.rev);
  if (hosts.length === 0) return [];
  return [`the modules for ${list(hosts)} are of another release of ${NAME}. Run: ${UPGRADE}`];
}

/** The first file of this package that a copy of the modules lacks, or has in another form. */
export function findOtherModuleFile(copy: string, root = packageDirectory()): string | undefined {
  return listNixFolders(root)
    .flatMap((folder) => listPathsBelow(root, folder))
    .filter((path) => fileTypeAt(join(root, path)) === "file")
    .find((path) => tryReadFile(join(root, path)) !== tryReadFile(join(copy, path)));
}

/** By its name, or else by that of its repository or folder. A flake need not have one. */
function findOwnInput(graph: LockGraph): FlakeLockNode | undefined {
  const inputs = Object.entries(graph.nodes[graph.root]?.inputs ?? {}).map(([name, target]) => ({
    name,
    node: graph.nodes[resolveFlakeInput(graph, target)],
  }));
  const isOurPlace = (place: unknown): boolean =>
    typeof place === "string" && basename(place, ".git") === NAME;
  const found =
    inputs.find(({ name }) => name === NAME) ??
    inputs.find(({ node }) =>
      ["url", "path", "repo"].some((key) => isOurPlace(node?.locked?.[key])),
    );
  return found?.node?.locked === undefined ? undefined : found.node;
}

async function locateInput(inspect: RunShell, flake: string, input: FlakeLockNode) {
  const { dir = "", path = "" } = input.locked ?? {};
  if (isRelativeFlakeInput(input)) return join(flake, path, dir);
  try {
    return join(await fetchLockedTree(inspect, input.locked ?? {}), dir);
  } catch (error) {
    const cause = nixErrorSummary(errorText(error));
    throw new InputError(
      `Nix cannot fetch the flake's input ${NAME}: ${cause}\n` +
        "  Check its address in flake.nix, and your access to it.",
    );
  }
}

/** The files in hosts/ that pin another commit, or import a copy of another release. */
function listOutdatedHostModules(flake: string, commit: string | undefined): string[] {
  const copy = join(flake, "vendor", NAME);
  return listPathsBelow(flake, "hosts").filter((path) => {
    const [pin, rev] = HOST_PIN.exec(tryReadFile(join(flake, path)) ?? "") ?? [];
    if (pin === undefined) return false;
    if (rev !== undefined) return rev !== commit;
    return existsSync(copy) && findOtherModuleFile(copy) !== undefined;
  });
}
