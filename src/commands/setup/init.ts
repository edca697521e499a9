/**
 * `pulumi-microvm init`: reads NixOS hosts, and writes the repository of a site that fits them. It
 * changes no host. Every refusal comes before the first file, and a second run resumes.
 */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { readStackSettings } from "../../base/stackSettings";
import { isSiteModule } from "../../base/project";
import { BACKUP_SECRETS } from "../../backups/contract";
import { pulumiProjectCommand } from "../../contract/commands";
import type { SiteModel } from "../../site/model";
import { siteTraits } from "../../site/traits";
import { tryPulumi } from "../pulumi/runner";
import { readSelectedStack } from "../pulumi/selection";
import { withCliTarget, setAdviceTarget } from "../terminal/advice";
import { CliError, EXIT } from "../terminal/errors";
import { savedPassphraseFile, withSavedPassphrase } from "../terminal/passphrase";
import { askYesNo } from "../terminal/question";
import type { Terminal } from "../terminal/terminal";
import { chooseNewBucket, storeNewBackups } from "../../backups/commands/setup/forInit";
import type { NewBucket } from "../../backups/commands/setup/forInit";
import { RESUME_REMEDY, commitGitOpsSetup, completeGitOpsSetup } from "./init/gitops/complete";
import { hasGeneratedTree, unchanged, addGitOpsToDraft } from "./init/gitops/draft";
import { askWhetherGitOps, ownAppsPath, prepareGitOpsSetup } from "./init/gitops/prepare";
import type { GitOpsSetup } from "./init/gitops/prepare";
import type { NewHost } from "./init/hosts";
import { readImportedVms } from "./init/import/importSite";
import { listInventoryVms } from "./init/inventory/machines";
import { readInventory } from "./init/inventory/read";
import { findOperatorKeys } from "./init/operatorKeys";
import { notShared } from "./init/otherStacks";
import { packSelf } from "./init/pin";
import { NO_RANGE, chooseNewVms, notesOf, assignAddresses, planFromProposal } from "./init/plan";
import type { InitDraft } from "./init/plan";
import type { Vm } from "./init/proposal";
import { surveyHosts } from "./init/reading";
import { proposalText, describeNextSteps } from "./init/report";
import type { InitNextSteps } from "./init/report";
import {
  VENDORED_TARBALL,
  checkFileConflicts,
  hostModulePath,
  pathsWrittenByInit,
  packagesToInstall,
  writeMissingFiles,
  writeAtomically,
} from "./init/repository";
import { resolveInitRequest } from "./init/request";
import type { InitFlags, InitArgs } from "./init/request";
import { setUpProject, trackProjectFiles } from "./init/setUp";
import { replaceSiteText } from "./init/siteBytes";
import { describeSiteEntries } from "./init/siteModule";
import { refuseTrivialNewPassphrase, requireNewStack } from "./init/stack";

export async function initCommand(
  terminal: Terminal,
  destinations: readonly string[],
  flags: InitFlags,
): Promise<void> {
  const request = resolveInitRequest(destinations, flags);
  const { site, project, stack } = request;
  setAdviceTarget(request);
  const isNewStack = flags.add !== true && !readStackSettings(request).exists;
  if (isNewStack) refuseTrivialNewPassphrase(request.directory, project);
  const { fromInventory: path } = flags;
  const listed = path === undefined ? undefined : listInventoryVms(await readInventory(path), path);
  printNotes(terminal, listed?.notes ?? []);
  const keys = site === undefined ? await findOperatorKeys(flags.operatorKey ?? []) : [];
  let gitOps = flags.gitops === true ? await prepareGitOpsSetup(request) : undefined;
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-init-"));
  try {
    if (site === undefined && !request.hasProject) await requireNewStack(scratch, project, stack);
    const all = [...destinations, ...new Set(listed?.vms.map(({ destination }) => destination))];
    const { known, fresh } = await surveyHosts(terminal, all, request, scratch, listed?.vms);
    const hosts = [...known, ...fresh];
    const found = listed && (await readImportedVms(terminal, hosts, { listed, request, scratch }));
    printNotes(terminal, found?.leftOut ?? []);
    let model: SiteModel;
    let bucket: NewBucket | undefined;
    const hasHosts = site !== undefined && fresh.length === 0;
    if (hasHosts && (gitOps === undefined || hasGeneratedTree(site.model, request))) {
      model = site.model;
      terminal.note(`${request.sitePath} already has these hosts, and stays as it is.`);
      bucket = await chooseNewBucket(terminal, request, model);
    } else {
      let draft = hasHosts ? unchanged(site) : found?.draft(keys);
      if (draft === undefined) {
        const vms = await chooseNewVms(fresh, request);
        const obstacle = notShared(fresh);
        if (obstacle !== undefined) throw new CliError(obstacle.what, EXIT.usage, obstacle.remedy);
        if (await askWhetherGitOps(vms, request)) gitOps = await prepareGitOpsSetup(request);
        draft = await propose(terminal, fresh, vms, request, keys);
      }
      if (gitOps !== undefined) draft = await addGitOpsToDraft(draft, hosts, request, gitOps);
      await confirm(terminal, draft, request, keys);
      bucket = await chooseNewBucket(terminal, request, draft.plan.model);
      model = await write(terminal, draft, request, scratch);
    }
    await finish(terminal, hosts, request, model, { steps: found?.steps(model), gitOps, bucket });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function printNotes(terminal: Terminal, notes: readonly string[]): void {
  for (const note of notes) terminal.print(`${terminal.paint("yellow", "Note")}: ${note}`);
}

/** New VMs that fit the hosts. */
async function propose(
  terminal: Terminal,
  hosts: readonly NewHost[],
  vms: readonly Vm[],
  request: InitArgs,
  keys: readonly string[],
): Promise<InitDraft> {
  const proposal = await terminal.during("looking for free addresses", () =>
    assignAddresses(hosts, vms, request),
  );
  const plan = planFromProposal(proposal, request, keys);
  return {
    plan,
    summary: proposalText(proposal),
    notesWith: (kept) => [
      ...notesOf(hosts, request, plan, kept),
      ...(proposal.services?.length === 0 ? [NO_RANGE] : []),
    ],
  };
}

/** Shows a site, and throws unless the user agrees. */
async function confirm(
  terminal: Terminal,
  draft: InitDraft,
  { flags, directory, site, siteFile }: InitArgs,
  keys: readonly string[],
): Promise<void> {
  const { plan } = draft;
  const kept = checkFileConflicts(directory, plan.files, plan.absent);

  terminal.print(draft.summary);
  const machines = flags.manageSystem === true ? "the VMs and the hosts" : "the VMs";
  for (const key of keys)
    terminal.print(`May log in to ${machines}: ${key.replace(/ \S+(\S{8})/, " ...$1")}`);
  printNotes(terminal, draft.notesWith(kept));
  const question = isSiteModule(siteFile)
    ? `Print the entries for ${siteFile}, and write the files that they need?`
    : `${site === undefined ? "Write" : "Add"} this to ${siteFile}?`;
  if (
    flags.yes !== true &&
    !(await askYesNo(question, "Pass --yes to accept this proposal.", true))
  ) {
    throw new CliError(
      "nothing was written",
      EXIT.failed,
      "init --help lists what you can choose.",
    );
  }
}

async function write(
  terminal: Terminal,
  { plan }: InitDraft,
  request: InitArgs,
  scratch: string,
): Promise<SiteModel> {
  const { directory, site, siteFile, root } = request;
  if (!request.hasProject) {
    const content = await terminal.during("packing pulumi-microvm", () => packSelf(root, scratch));
    plan.files.set(VENDORED_TARBALL, { content });
  }
  writeMissingFiles(directory, plan.files);
  for (const [path, { content }] of plan.replacements ?? []) {
    writeAtomically(join(directory, path), content, 0o666);
  }
  // Last, because a second run takes a site with these hosts for a complete repository.
  if (site === undefined) {
    writeMissingFiles(directory, new Map([[request.sitePath, { content: plan.siteText }]]));
  } else if (isSiteModule(siteFile)) {
    terminal.print(`\n${describeSiteEntries(site.text, plan.siteText)}`);
    throw new CliError(
      `init cannot edit ${request.sitePath}, because it is a program`,
      EXIT.failed,
      "Put the entries above into it, and run the same command again: it resumes.",
    );
  } else if (readFileSync(siteFile).equals(site.bytes)) {
    replaceSiteText(siteFile, plan.siteText);
  } else {
    throw new CliError(`${siteFile} was edited meanwhile`, EXIT.failed, "Run init again.");
  }
  terminal.print(`Wrote ${siteFile}.\n`);
  return plan.model;
}

interface Choices {
  steps: InitNextSteps["steps"];
  gitOps: GitOpsSetup | undefined;
  bucket: NewBucket | undefined;
}

/** Installs what the repository needs, and prints the commands that remain. */
async function finish(
  terminal: Terminal,
  hosts: readonly NewHost[],
  request: InitArgs,
  model: SiteModel,
  { steps, gitOps, bucket }: Choices,
): Promise<void> {
  const { directory, project, stack, hasProject, pin } = request;
  const isManaged = (host: NewHost): boolean =>
    model.hypervisors.some(({ name, system }) => name === host.name && system !== undefined);
  const kept = hosts
    .filter((host) => !isManaged(host) && !host.facts.tenancies.isManaged)
    .map((host) => ({
      ...host,
      networks: model.hypervisors.find(({ name }) => name === host.name)?.networks,
    }));
  const paths = pathsWrittenByInit(request, hosts);
  const packages = packagesToInstall(directory, hasProject);
  const isAddition = request.flags.add === true;
  // A stack without machines cannot be deployed, so the previous one stays selected.
  const previous =
    !isAddition &&
    !siteTraits(model).hasMachines &&
    (await readSelectedStack(directory).catch(() => undefined));
  const failures = await setUpProject(terminal, {
    directory,
    project,
    stack,
    hasProject,
    isAddition,
    paths,
    packages,
    kept,
    pin,
  });
  const select = (name: string) => tryPulumi({ directory, stack: name }, ["stack", "select"]);
  const selected = previous && (await select(previous)) !== undefined ? previous : stack;
  if (failures.length > 0) {
    throw new CliError(
      `the site is written, but not ready:\n  ${failures.join("\n  ")}`,
      EXIT.failed,
      gitOps === undefined
        ? "Correct that, and run the same command again: it keeps the files, and resumes."
        : RESUME_REMEDY,
    );
  }
  await withSavedPassphrase(project, async () => {
    if (gitOps !== undefined) await completeGitOpsSetup(terminal, request, gitOps);
    if (!isAddition) await storeNewBackups(terminal, request, model, bucket);
  });
  await trackProjectFiles({ directory, paths });
  if (gitOps !== undefined) await commitGitOpsSetup(terminal, request, paths);
  const hasBucket = (bucket ?? model.cluster?.backup?.bucket) !== undefined;
  const hasMonitor = readStackSettings(request).keys.includes(BACKUP_SECRETS.pingUrl);
  const other = request.otherSites.find((one) => siteTraits(one.model).isRecoverable)?.stack;
  const back =
    other === undefined || selected !== stack
      ? ""
      : withCliTarget(` To change that: ${pulumiProjectCommand(`stack select ${other}`)}`);
  if (!isAddition) terminal.print(`The stack ${selected} is selected.${back}\n`);
  const linesOf = ({ name }: NewHost): string =>
    readFileSync(join(directory, hostModulePath(name)), "utf8");
  terminal.print(
    describeNextSteps({
      directory,
      isCurrentDirectory: realpathSync(directory) === process.cwd(),
      stack: request.otherSites.length > 0 ? stack : undefined,
      kept: kept.map((host) => ({ host, lines: linesOf(host) })),
      managed: hosts.filter(isManaged),
      pin,
      isAddition,
      passphraseFile: savedPassphraseFile(project),
      backups: hasBucket ? { hasMonitor } : undefined,
      ageKeyFile: gitOps !== undefined && existsSync(gitOps.keyFile) ? gitOps.keyFile : undefined,
      secretsFolder: gitOps?.hasOwnApps === true ? ownAppsPath(request.shortStack) : "",
      ofRecipe: request.recipe.nextSteps?.(model, stack, gitOps?.testKeyFile),
      hasCluster: model.cluster !== undefined,
      kubeconfig: other && `kubeconfig-${basename(stack)}`,
      firstVm: model.vms[0]?.name,
      steps,
    }),
  );
}
