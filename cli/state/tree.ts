/** Reads the GitOps tree as a preview does, but contacts no host, cluster or server of charts. */
import { z } from "zod";
import { readGitOps } from "../../components/gitops/readGitOps";
import type { GitOpsReading, GitOpsSecrets } from "../../components/gitops/readGitOps";
import { disksOf } from "../../components/gitops/releases/cephDisks";
import { repositoryRoot } from "../../components/gitops/tree/artifact";
import { PROGRAMS } from "../../components/gitops/tree/commands";
import { NotFetched } from "../../components/gitops/tree/inputs";
import { controllerOf } from "../../provider/clients/flux/writers";
import type { GitOpsModel } from "../../site/gitops/model";
import type { SiteModel } from "../../site/model";
import { CliError, EXIT, messageOf } from "../errors";
import type { Terminal } from "../terminal";
import { projectName, stackOption, tryPulumi } from "./pulumi";
import type { StackFlags } from "./state";

/** Prints the warnings, and throws the errors. `flags` is absent for a site without its stack. */
export async function checkTree(
  terminal: Terminal,
  gitOps: GitOpsModel,
  { vms, hypervisors }: SiteModel,
  flags: StackFlags | undefined,
): Promise<void> {
  const { tree, repository } = gitOps;
  const warn = (text: string): void => terminal.note(`warning: ${text}`);
  const secrets = (tree && flags && (await secretsOf(flags))) ?? { areUnknown: true };
  const disks = disksOf(vms, hypervisors);
  const read = await readGitOps(gitOps, disks, secrets, PROGRAMS, { warn, isOffline: true }).catch(
    (error: unknown) => {
      if (!(error instanceof NotFetched)) throw new CliError(messageOf(error), EXIT.findings);
      warn(`the GitOps tree is not checked: ${error.message}`);
      return { seeds: [] };
    },
  );
  await refuseUnlessAdopted(read, flags);
  if (tree && repository !== undefined && repositoryRoot(tree.directory) === undefined) {
    warn(`${tree.directory} is in no Git repository, so it cannot be pushed; commit it`);
  }
}

/** As the provider does in a preview. The last run of the stack tells whether Flux runs. */
async function refuseUnlessAdopted({ seeds }: GitOpsReading, flags?: StackFlags): Promise<void> {
  const releases = seeds.flatMap((seed) => seed.releases);
  const faults = new Set(releases.flatMap(({ release }) => release.adopter?.faults ?? []));
  if (faults.size === 0 || (flags !== undefined && (await hasFlux(flags)))) return;
  const title = "the GitOps tree cannot be seeded, unless Flux has the release already:";
  throw new CliError([title, ...faults].join("\n"), EXIT.findings);
}

const texts = z.record(z.string(), z.string());

async function hasFlux({ directory, stack }: StackFlags): Promise<boolean> {
  const args = ["stack", "output", "ownership", "--json", ...stackOption(stack)];
  const owners = texts.safeParse(JSON.parse((await tryPulumi(directory, args)) ?? "{}"));
  return Object.values(owners.data ?? {}).some((owner) => controllerOf(owner) !== undefined);
}

const configuration = z.record(
  z.string(),
  z.object({ value: z.string().optional(), objectValue: z.unknown().optional() }),
);

/** Undefined if Pulumi cannot decrypt them. */
async function secretsOf({ directory, stack }: StackFlags): Promise<GitOpsSecrets | undefined> {
  const args = ["config", "--json", "--open", "--show-secrets", ...stackOption(stack)];
  const text = await tryPulumi(directory, args);
  if (text === undefined) return undefined;
  const all = configuration.parse(JSON.parse(text));
  const entry = (name: string) => all[`${projectName(directory)}:${name}`];
  const ageKey = entry("ageKey")?.value;
  const stated = entry("clusterSecrets");
  const clusterSecrets = texts.safeParse(stated?.objectValue).data;
  if (stated !== undefined && clusterSecrets === undefined) return undefined;
  return { ...(ageKey !== undefined && { ageKey }), ...(clusterSecrets && { clusterSecrets }) };
}
