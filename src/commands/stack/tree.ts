/** Reads the GitOps tree as a preview does, but contacts no host, cluster or server of charts. */
import { z } from "zod";
import { fluxControllerName } from "../../clients/flux/writers";
import {
  NO_PASSWORD,
  digestOfBuild,
  isTakeover,
  needsGiteaPassword,
  readFluxSubmodules,
} from "../../../components/gitops/checks";
import { exampleAgeKeyWarnings } from "../../../components/gitops/exampleKey";
import { BUCKET_IN_TREE, MOVE_BUCKET_REMEDY } from "../../backups/contract";
import { loadGitOps } from "../../gitops/readGitOps";
import type { GitOpsReading, GitOpsSecrets, GitOpsInput } from "../../gitops/readGitOps";
import { mapDisksByNode } from "../../gitops/releases/cephDisks";
import { inspectGitCheckout } from "../../gitops/repository";
import { findGitRoot } from "../../gitops/tree/artifact";
import { PROGRAMS } from "../../gitops/tree/commands";
import { isOfflineOrNoTool } from "../../gitops/tree/inputs";
import type { FluxTree } from "../../gitops/tree/walk";
import { findK8upFiles } from "../../backups/gitops";
import type { GitOpsModel } from "../../site/gitops/model";
import type { SiteModel } from "../../site/model";
import { readStackConfig } from "../pulumi/config";
import { tryReadOutputs } from "../pulumi/stacks";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

type Warn = (text: string) => void;

/** Prints the warnings about the tree, and throws its errors. `flags`: absent without a stack. */
export async function checkGitTree(
  terminal: Terminal,
  gitOps: GitOpsInput,
  site: SiteModel,
  flags: StackFlags | undefined,
): Promise<void> {
  if (findK8upFiles(gitOps)) throw new CliError(BUCKET_IN_TREE, EXIT.findings, MOVE_BUCKET_REMEDY);
  const { tree } = gitOps;
  const warn = (text: string): void => terminal.note(`warning: ${text}`);
  const isNeeded = tree !== undefined || needsGiteaPassword(gitOps);
  const stated = isNeeded && flags !== undefined ? await readTreeSecrets(flags) : undefined;
  if (stated?.hasPassword === false && needsGiteaPassword(gitOps)) warn(NO_PASSWORD);
  const secrets = stated ?? { areUnknown: true };
  if (tree !== undefined) exampleAgeKeyWarnings(tree.directory).forEach((text) => warn(text));
  const disks = mapDisksByNode(site.vms, site.hypervisors);
  const faults: string[] = [];
  const skipping = (what: string) => (error: unknown) => {
    if (!isOfflineOrNoTool(error)) faults.push(errorText(error));
    else warn(`${what} is not checked: ${errorText(error)}`);
    return undefined;
  };
  const isInstalled = async (release: string): Promise<boolean | undefined> => {
    const owners = flags === undefined ? {} : await readOwnership(flags);
    return owners && release in owners;
  };
  const reader = { warn, isOffline: true, isInstalled };
  const reading = loadGitOps({ ...gitOps, site }, disks, secrets, PROGRAMS, reader);
  const read = await reading.catch(skipping("the GitOps tree"));
  if (read) await refuseUnlessAdopted(read, flags, warn).catch(skipping("the seeds"));
  const ifEmpty = async (fault: string): Promise<void> => {
    if (isTakeover(site) || (flags !== undefined && (await hasFlux(flags)) === true)) warn(fault);
    else throw new Error(`${fault}. If Flux already runs, validate needs access to the stack`);
  };
  await digestOfBuild(gitOps, ifEmpty, true).catch(skipping("gitops.flux.manifests"));
  if (read) await checkPush(gitOps, read, warn).catch(skipping("the repository"));
  if (faults.length > 0) throw new CliError(faults.join("\n"), EXIT.findings);
}

interface OfflineTree extends GitOpsReading {
  read: FluxTree;
}

/** The objects of the tree. The next preview shows the warnings about it. */
export async function readTreeOffline(
  gitOps: GitOpsModel,
  site: SiteModel,
  flags: StackFlags,
): Promise<OfflineTree> {
  const secrets = (await readTreeSecrets(flags)) ?? { areUnknown: true };
  const disks = mapDisksByNode(site.vms, site.hypervisors);
  const reader = { warn: (): void => undefined, isOffline: true };
  const all = await loadGitOps({ ...gitOps, site }, disks, secrets, PROGRAMS, reader);
  if (all.reading === undefined) throw new Error("the GitOps tree was not read");
  return { ...all, read: all.reading.tree };
}

/** Uncommitted changes and other branches are usual while a site is edited, and get no warning. */
async function checkPush(gitOps: GitOpsModel, read: GitOpsReading, warn: Warn): Promise<void> {
  const { tree, repository } = gitOps;
  if (tree === undefined || repository === undefined || read.source === undefined) return;
  if (findGitRoot(tree.directory) === undefined) {
    warn(`${tree.directory} is in no Git repository, so it cannot be pushed; commit it`);
    return;
  }
  const pushed = await inspectGitCheckout(tree.directory, read.source).catch((error: unknown) => {
    warn(`the repository is not checked: ${errorText(error)}`);
    return undefined;
  });
  const { faults = [], warnings = [] } =
    (pushed && (await readFluxSubmodules(gitOps, read, pushed))) ?? {};
  for (const text of [...faults.map((one) => `an up is refused: ${one}`), ...warnings]) warn(text);
}

/** As the provider does in a preview. The last run of the stack tells whether Flux runs. */
async function refuseUnlessAdopted(
  { seeds }: GitOpsReading,
  flags: StackFlags | undefined,
  warn: Warn,
): Promise<void> {
  const releases = seeds.flatMap((seed) => seed.releases);
  const faults = new Set(releases.flatMap(({ release }) => release.adopter?.faults ?? []));
  if (faults.size === 0) return;
  const isRunning = flags !== undefined && (await hasFlux(flags));
  if (isRunning === true) return;
  const title = "the GitOps tree cannot be seeded, unless Flux has the release already:";
  const text = [title, ...faults].join("\n");
  if (isRunning === false) throw new CliError(text, EXIT.findings);
  warn(text);
}

const texts = z.record(z.string(), z.string());

/** Undefined if Pulumi cannot read the outputs of the stack. */
async function readOwnership(flags: StackFlags): Promise<Record<string, string> | undefined> {
  const outputs = await tryReadOutputs(flags);
  if (outputs === undefined) return undefined;
  return z.object({ ownership: texts }).safeParse(outputs).data?.ownership ?? {};
}

async function hasFlux(flags: StackFlags): Promise<boolean | undefined> {
  const owners = await readOwnership(flags);
  return owners && Object.values(owners).some((owner) => fluxControllerName(owner) !== undefined);
}

interface StackSecrets extends GitOpsSecrets {
  /** Of Gitea. */
  hasPassword: boolean;
}

/** Undefined if Pulumi cannot decrypt them. */
export async function readTreeSecrets(flags: StackFlags): Promise<StackSecrets | undefined> {
  const config = await readStackConfig(flags, { showsSecrets: true }).catch(() => undefined);
  if (config === undefined) return undefined;
  const ageKey = config.get("ageKey")?.value;
  const stated = config.get("clusterSecrets");
  const clusterSecrets = texts.safeParse(stated?.objectValue).data;
  if (stated !== undefined && clusterSecrets === undefined) return undefined;
  return {
    hasPassword: config.has("giteaPassword"),
    ...(ageKey !== undefined && { ageKey }),
    ...(clusterSecrets && { clusterSecrets }),
  };
}
