/**
 * The complete program: reads the site file of the stack, evaluates its flake, and registers the
 * resources.
 *
 * Configuration of the stack:
 * - `site`: the site file, relative to the project. Default: `stacks/<stack>.yaml` or `.ts`.
 * - `sshPrivateKey` (secret): a private key for the hosts, in addition to the agent and key files.
 * - `guestKey-VM` (secret): the SSH host key of that VM, from `pulumi-microvm guest-key`.
 * - `helm`: the path of the program `helm`. Default: `helm` on the PATH.
 * - Secrets of the add-ons: components/gitops/siteGitOps.ts.
 */
import { join } from "node:path";
import { shellWord } from "../src/base/shell";
import * as pulumi from "./sdk/pulumi";
import { bindToPlan, readProgramSources } from "./confirmed";
import { evaluateForPulumi, rethrowForPulumi } from "./inputs";
import { withStackRecipients } from "../src/backups/components";
import { readGuestKeySecrets, warnOfStrayGuestKeys } from "./guestKeys";
import { withStackMacs } from "./macs";
import { findLargeLinkedTrees } from "./project/links";
import { requireNodeJsVersion } from "./project/nodeVersion";
import { loadedSiteFile, loadSite, projectDirectory } from "./project/project";
import { keepLastStackOutputs } from "./sdk/lastState";
import { withOnlyOwnOutputs } from "./sdk/managed";
import { Site, siteOutputs } from "./site";
import type { SiteOutputs } from "./site";
import type { SiteArgs } from "./siteInputs";
import type { SiteGitOps } from "./gitops/gitOps";
import type { SiteModel } from "../src/site/model";

/**
 * The arguments for the Site of the stack, or of the site file at `file`, relative to the project.
 * Reads and evaluates everything before resources are registered. Throws one error with all faults
 * of the site, or of its flake and its GitOps tree.
 */
export async function siteArgs(file?: string): Promise<SiteArgs> {
  requireNodeJsVersion();
  const project = projectDirectory();
  const program = readProgramSources(project);
  warnOfLinks(project);
  const model = withStackRecipients(await withStackMacs(loadSite(file)));
  const guestKeys = readGuestKeySecrets(model);
  // A program that names its file may have further sites.
  if (file === undefined) warnOfStrayGuestKeys(model);
  const [built, gitOps] = await awaitBothJoiningErrors(
    evaluateForPulumi(model, join(project, ".site", evaluationName(file))),
    readGitOpsOf(model),
  );
  const config = new pulumi.Config();
  const privateKey = config.getSecret("sshPrivateKey");
  const args = { model, built, privateKey, guestKeys, helm: config.get("helm"), gitOps };
  await bindToPlan(args, program, file);
  return args;
}

/** Differs between files, so that a program can evaluate several sites at the same time. */
function evaluationName(file?: string): string {
  const stack = pulumi.getStack();
  return file === undefined ? stack : `${stack}-${file.replaceAll("/", "-")}`;
}

/** Loads the module only for sites that use it. */
async function readGitOpsOf(model: SiteModel): Promise<SiteGitOps | undefined> {
  const { gitOps } = model;
  if (gitOps === undefined) return undefined;
  const { readSiteGitOps } = await import("./gitops/siteGitOps.js");
  return readSiteGitOps(gitOps, model, loadedSiteFile(model)).catch(rethrowForPulumi);
}

/**
 * The program of a stack. Returns the stack outputs `hypervisors` and `vms`, by name. With a
 * cluster, it also returns `cluster` and the secret `kubeconfig`, and with `gitops`, `ownership`.
 * `web` has the commands that reach the apps. Pulumi sorts the outputs, so a run ends with it.
 */
export async function run(): Promise<SiteOutputs & Pick<SiteGitOps, "web">> {
  const kept = keepLastStackOutputs();
  const args = await siteArgs().finally(() => kept);
  const web = args.gitOps?.web;
  const site = withOnlyOwnOutputs(() => new Site(pulumi.getStack(), args));
  return { ...siteOutputs(site), ...(web && { web }) };
}

function warnOfLinks(project: string): void {
  for (const { link, target } of findLargeLinkedTrees(project)) {
    void pulumi.log.warn(
      `${link} links to ${target}: Pulumi reads that whole tree in each preview, which takes ` +
        `seconds. Remove the link with \`rm ${shellWord(link)}\`. ` +
        "`nix build --no-link` makes none",
    );
  }
}

/** Both results, or the faults of both in one error, so that a user can fix them in one pass. */
export async function awaitBothJoiningErrors<A, B>(
  one: Promise<A>,
  other: Promise<B>,
): Promise<[Awaited<A>, Awaited<B>]> {
  const results = await Promise.allSettled([one, other]);
  const faults = results.flatMap((result) =>
    result.status === "rejected" && pulumi.RunError.isInstance(result.reason)
      ? [result.reason.message]
      : [],
  );
  if (faults.length > 1) throw new pulumi.RunError(faults.join("\n"));
  return Promise.all([one, other]);
}
