/**
 * `pulumi-microvm upgrade [RELEASE]`: gives a repository the release that runs this command.
 *
 * Only a release knows its own templates and steps. So with RELEASE, the command installs that in a
 * temporary directory, and runs its `upgrade` without one, as `npx RELEASE upgrade` does. Each part
 * changes only what differs, so a repeat completes a run that has failed.
 */
import { packageDirectory } from "../../base/packageFiles";
import { tmpdir } from "node:os";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { runProgram } from "../../base/process";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { requirePulumiProject } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { renewHostModules } from "./renewHosts";
import { renewWorkflows } from "./renewWorkflows";
import { pinFlakeInput, planFlakeInput } from "./upgrade/flake";
import { needsModuleCopy, planModuleCopy, writeModuleCopy } from "./upgrade/moduleCopy";
import { installRelease, packRelease } from "./upgrade/package";
import { describeRelease, fetchRelease, readRelease, refuseDowngrade } from "./upgrade/release";
import { formatUpgrade } from "./upgrade/report";
import { findUpgradeSteps } from "./upgrade/steps";

export interface UpgradeFlags {
  directory: string;
  release?: string | undefined;
}

export async function upgradeCommand(terminal: Terminal, flags: UpgradeFlags): Promise<number> {
  const { directory, release } = flags;
  requirePulumiProject(directory);
  if (release === undefined) return upgradeToOwnRelease(terminal, directory, packageDirectory());
  return withPrivateDirectory(async (scratch) => {
    const fetched = await terminal.during("fetching the release", () =>
      fetchRelease(directory, release, scratch),
    );
    refuseDowngrade(directory, fetched.root);
    const words = [fetched.program, "-C", directory, "upgrade"];
    const { code } = await runProgram(process.execPath, words, { output: "inherit" });
    return code < 0 ? EXIT.failed : code;
  }, tmpdir());
}

/** `root`: where the package is. */
export async function upgradeToOwnRelease(
  terminal: Terminal,
  project: string,
  root: string,
): Promise<ExitCode> {
  // All refusals come before the first change.
  refuseDowngrade(project, root);
  const release = readRelease(project, root);
  const input = await planFlakeInput(project, release);
  const hasCopy = input.isCopy || needsModuleCopy(project, input.isFetchableByHosts);
  const copy = hasCopy ? await planModuleCopy(project, root) : undefined;
  const tarball = await terminal.during("packing the release", () => packRelease(release));

  const ofCopy = copy === undefined ? [] : await writeModuleCopy(project, copy);
  const ofFlake = await terminal.during("locking the flake", () => pinFlakeInput(project, input));
  const hosts = renewHostModules(project, root);
  const workflows = await renewWorkflows(project);
  // The package comes last: until then, the old one tells the user's edits from its own files.
  const ofPackage = await terminal.during("installing the package", () =>
    installRelease(project, root, tarball),
  );

  const conflicts = workflows.filter(({ hasConflicts }) => hasConflicts).map(({ name }) => name);
  const changes = {
    package: ofPackage,
    modules: [...ofFlake, ...ofCopy],
    hosts: hosts.filter(({ isRenewed }) => isRenewed).map(({ name }) => name),
    workflows: workflows.filter(({ isChanged }) => isChanged).map(({ name }) => name),
  };
  const steps = await findUpgradeSteps(project, { input, conflicts });
  terminal.print(formatUpgrade(describeRelease(release), changes, steps));
  return conflicts.length > 0 || input.isLeftToUser ? EXIT.findings : EXIT.done;
}
