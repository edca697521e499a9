/** Connects the reader of the GitOps tree and of its repository to Pulumi's engine. */
import * as tree from "../../src/gitops/readGitOps";
import type { Disks } from "../../src/gitops/releases/cephDisks";
import { DETACHED_HEAD_TEXT, inspectGitCheckout } from "../../src/gitops/repository";
import type { CheckoutReading, GitCheckoutState } from "../../src/gitops/repository";
import { PROGRAMS } from "../../src/gitops/tree/commands";
import type { TreePrograms } from "../../src/gitops/tree/commands";
import { writeCliNotice } from "../confirmed";
import * as pulumi from "../sdk/pulumi";
import { isInstalled } from "./installed";

export function readGitOpsInProgram(
  gitOps: tree.GitOpsInput,
  disks: Disks,
  secrets: tree.GitOpsSecrets = {},
  programs: TreePrograms = PROGRAMS,
): Promise<tree.GitOpsReading> {
  const warn = (text: string): void => void pulumi.log.warn(text);
  return tree.loadGitOps(gitOps, disks, secrets, programs, { warn, isOffline: false, isInstalled });
}

/**
 * Checks what the GitOps tree in `directory` was read from. Its faults are warnings in a preview,
 * and an error in an `up`. With `takesAnyCommit`, it needs no branch.
 */
export async function readCheckoutToPush(
  directory: string,
  source: CheckoutReading,
  followed?: string,
  takesAnyCommit = false,
): Promise<GitCheckoutState> {
  const repository = await inspectGitCheckout(
    directory,
    source,
    takesAnyCommit ? undefined : followed,
  );
  if (takesAnyCommit)
    repository.faults = repository.faults.filter((fault) => fault !== DETACHED_HEAD_TEXT);
  refusePush(
    directory,
    repository.faults.filter((fault) => fault !== DETACHED_HEAD_TEXT || !isReview()),
  );
  return repository;
}

export function refusePush(directory: string, faults: readonly string[]): void {
  if (faults.length === 0) return;
  const text = `${directory} cannot be pushed to the cluster: ${faults.join("; ")}`;
  if (!pulumi.isDryRun()) throw new pulumi.RunError(text);
  void pulumi.log.warn(`${text}. An up is refused`);
  writeCliNotice({ kind: "refusal", urn: "", what: text });
}

/**
 * Whether this is the preview of a pull request. Its workflow checks out a merge without a branch,
 * and the `up` runs in another checkout. GitHub, Gitea and Forgejo set the same variable.
 */
function isReview(): boolean {
  return pulumi.isDryRun() && (process.env["GITHUB_REF"] ?? "").startsWith("refs/pull/");
}
