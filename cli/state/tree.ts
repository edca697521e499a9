/** Reads the GitOps tree as a preview does, but contacts no host, cluster or server of charts. */
import { z } from "zod";
import { exampleKeyWarnings } from "../../components/gitops/exampleKey";
import { readGitOps } from "../../gitops/readGitOps";
import type { GitOpsReading, GitOpsSecrets, StatedGitOps } from "../../gitops/readGitOps";
import { disksOf } from "../../gitops/releases/cephDisks";
import { inspectRepository } from "../../gitops/repository";
import {
  NO_PASSWORD,
  digestOfBuild,
  isImported,
  needsPassword,
  submodulesOf,
} from "../../components/gitops/checks";
import { repositoryRoot } from "../../gitops/tree/artifact";
import { PROGRAMS } from "../../gitops/tree/commands";
import { isUnavailable } from "../../gitops/tree/inputs";
import { controllerOf } from "../../clients/flux/writers";
import type { GitOpsModel } from "../../site/gitops/model";
import type { SiteModel } from "../../site/model";
import { CliError, EXIT, messageOf } from "../errors";
import type { Terminal } from "../terminal";
import { configuration, projectName, stackOption, tryPulumi } from "./pulumi";
import type { StackFlags } from "./state";

type Warn = (text: string) => void;

/** Prints the warnings about the tree, and throws its errors. `flags`: absent without a stack. */
export async function checkTree(
  terminal: Terminal,
  gitOps: StatedGitOps,
  site: SiteModel,
  flags: StackFlags | undefined,
): Promise<void> {
  const { tree } = gitOps;
  const warn = (text: string): void => terminal.note(`warning: ${text}`);
  const isNeeded = tree !== undefined || needsPassword(gitOps);
  const stated = isNeeded && flags !== undefined ? await secretsOf(flags) : undefined;
  if (stated?.hasPassword === false && needsPassword(gitOps)) warn(NO_PASSWORD);
  const secrets = stated ?? { areUnknown: true };
  if (tree !== undefined) exampleKeyWarnings(tree.directory).forEach((text) => warn(text));
  const disks = disksOf(site.vms, site.hypervisors);
  const faults: string[] = [];
  const skipping = (what: string) => (error: unknown) => {
    if (!isUnavailable(error)) faults.push(messageOf(error));
    else warn(`${what} is not checked: ${messageOf(error)}`);
    return undefined;
  };
  const isInstalled = async (release: string): Promise<boolean | undefined> => {
    const owners = flags === undefined ? {} : await ownersOf(flags);
    return owners && release in owners;
  };
  const reader = { warn, isOffline: true, isInstalled };
  const reading = readGitOps({ ...gitOps, site }, disks, secrets, PROGRAMS, reader);
  const read = await reading.catch(skipping("the GitOps tree"));
  if (read) await refuseUnlessAdopted(read, flags, warn).catch(skipping("the seeds"));
  const ifEmpty = async (fault: string): Promise<void> => {
    if (isImported(site) || (flags !== undefined && (await hasFlux(flags)) === true)) warn(fault);
    else throw new Error(`${fault}. If Flux already runs, validate needs access to the stack`);
  };
  await digestOfBuild(gitOps, ifEmpty, true).catch(skipping("gitops.flux.manifests"));
  if (read) await checkPush(gitOps, read, warn).catch(skipping("the repository"));
  if (faults.length > 0) throw new CliError(faults.join("\n"), EXIT.findings);
}

/** Uncommitted changes and other branches are usual while a site is edited, and get no warning. */
async function checkPush(gitOps: GitOpsModel, read: GitOpsReading, warn: Warn): Promise<void> {
  const { tree, repository } = gitOps;
  if (tree === undefined || repository === undefined) return;
  if (repositoryRoot(tree.directory) === undefined) {
    warn(`${tree.directory} is in no Git repository, so it cannot be pushed; commit it`);
    return;
  }
  const pushed = await inspectRepository(tree.directory, read.paths).catch((error: unknown) => {
    warn(`the repository is not checked: ${messageOf(error)}`);
    return undefined;
  });
  const { faults = [], warnings = [] } =
    (pushed && (await submodulesOf(gitOps, read, pushed))) ?? {};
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
async function ownersOf({ directory, stack }: StackFlags) {
  const text = await tryPulumi(directory, ["stack", "output", "--json", ...stackOption(stack)]);
  if (text === undefined) return undefined;
  return z.object({ ownership: texts }).safeParse(JSON.parse(text)).data?.ownership ?? {};
}

async function hasFlux(flags: StackFlags): Promise<boolean | undefined> {
  const owners = await ownersOf(flags);
  return owners && Object.values(owners).some((owner) => controllerOf(owner) !== undefined);
}

interface StackSecrets extends GitOpsSecrets {
  /** Of Gitea. */
  hasPassword: boolean;
}

/** Undefined if Pulumi cannot decrypt them. */
async function secretsOf({ directory, stack }: StackFlags): Promise<StackSecrets | undefined> {
  const args = ["config", "--json", "--open", "--show-secrets", ...stackOption(stack)];
  const text = await tryPulumi(directory, args);
  if (text === undefined) return undefined;
  const all = configuration.parse(JSON.parse(text));
  const entry = (name: string) => all[`${projectName(directory)}:${name}`];
  const ageKey = entry("ageKey")?.value;
  const stated = entry("clusterSecrets");
  const clusterSecrets = texts.safeParse(stated?.objectValue).data;
  if (stated !== undefined && clusterSecrets === undefined) return undefined;
  return {
    hasPassword: entry("giteaPassword") !== undefined,
    ...(ageKey !== undefined && { ageKey }),
    ...(clusterSecrets && { clusterSecrets }),
  };
}
