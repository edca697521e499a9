/**
 * `pulumi-microvm init`: reads NixOS hosts, and writes the repository of a site that fits them. It
 * changes no host. Every refusal comes before the first file, and a second run resumes.
 */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { advice, adviseFor } from "../advice";
import type { SiteModel } from "../../site/model";
import { encodeLike } from "../../site/parse/encoding";
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { notShared } from "../init/claims";
import { RESUME, complete } from "../init/gitops/complete";
import { hasTree, unchanged, withGitOps } from "../init/gitops/draft";
import { asksForGitOps, prepare } from "../init/gitops/prepare";
import type { GitOps } from "../init/gitops/prepare";
import type { Host } from "../init/hosts";
import { readImport } from "../init/import";
import { machinesOf } from "../init/inventory/machines";
import { readInventory } from "../init/inventory/read";
import { operatorKeys } from "../init/operatorKeys";
import { tarballOf } from "../init/pin";
import { NO_RANGE, chooseVms, notesOf, place, planOf } from "../init/plan";
import type { Draft } from "../init/plan";
import type { Vm } from "../init/proposal";
import { readHosts } from "../init/reading";
import { proposalText, remainingText } from "../init/report";
import type { Remaining } from "../init/report";
import {
  TARBALL,
  checkFiles,
  linesFile,
  ownPaths,
  packagesToInstall,
  writeFiles,
  writeWhole,
} from "../init/repository";
import { requestOf } from "../init/request";
import type { InitFlags, Request } from "../init/request";
import { setUp } from "../init/setUp";
import { requireUnusedName } from "../init/stack";
import { agrees } from "../question";
import { savedPassphrase } from "../state/passphrase";
import { tryPulumi } from "../state/pulumi";
import { selectedStack } from "../state/selection";
import type { Terminal } from "../terminal";

export async function init(
  terminal: Terminal,
  destinations: readonly string[],
  flags: InitFlags,
): Promise<ExitCode> {
  const request = requestOf(destinations, flags);
  const { site, project, stack } = request;
  adviseFor(request);
  const { fromInventory: path } = flags;
  const listed = path === undefined ? undefined : machinesOf(await readInventory(path), path);
  printNotes(terminal, listed?.notes ?? []);
  const keys = site === undefined ? await operatorKeys(flags.operatorKey ?? []) : [];
  let gitOps = flags.gitops === true ? await prepare(request) : undefined;
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-init-"));
  try {
    if (site === undefined && !request.hasProject) await requireUnusedName(scratch, project, stack);
    const all = [...destinations, ...new Set(listed?.vms.map(({ destination }) => destination))];
    const { known, fresh } = await readHosts(terminal, all, request, scratch, listed?.vms);
    const hosts = [...known, ...fresh];
    const found = listed && (await readImport(terminal, hosts, { listed, request, scratch }));
    printNotes(terminal, found?.leftOut ?? []);
    let model: SiteModel;
    const hasHosts = site !== undefined && fresh.length === 0;
    if (hasHosts && (gitOps === undefined || hasTree(site.model, request))) {
      model = site.model;
      terminal.note(`${request.sitePath} already has these hosts, and stays as it is.`);
    } else {
      let draft = hasHosts ? unchanged(site) : found?.draft(keys);
      if (draft === undefined) {
        const vms = await chooseVms(fresh, request);
        const obstacle = notShared(fresh);
        if (obstacle !== undefined) throw new CliError(obstacle.what, EXIT.usage, obstacle.remedy);
        if (await asksForGitOps(vms, request)) gitOps = await prepare(request);
        draft = await propose(terminal, fresh, vms, request, keys);
      }
      if (gitOps !== undefined) draft = await withGitOps(draft, hosts, request, gitOps);
      model = await write(terminal, draft, request, { keys, scratch });
    }
    await finish(terminal, hosts, request, model, { steps: found?.steps(model), gitOps });
    return EXIT.done;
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
  hosts: readonly Host[],
  vms: readonly Vm[],
  request: Request,
  keys: readonly string[],
): Promise<Draft> {
  const proposal = await terminal.during("looking for free addresses", () =>
    place(hosts, vms, request),
  );
  const plan = planOf(proposal, request, keys);
  return {
    plan,
    summary: proposalText(proposal),
    notesWith: (kept) => [
      ...notesOf(hosts, request, plan, kept),
      ...(proposal.services?.length === 0 ? [NO_RANGE] : []),
    ],
  };
}

/** Shows a site, and writes it if the user agrees. */
async function write(
  terminal: Terminal,
  draft: Draft,
  request: Request,
  { keys, scratch }: { keys: readonly string[]; scratch: string },
): Promise<SiteModel> {
  const { flags, directory, site, siteFile, root } = request;
  const { plan } = draft;
  const kept = checkFiles(directory, plan.files, plan.absent);

  terminal.print(draft.summary);
  const machines = flags.manageSystem === true ? "the VMs and the hosts" : "the VMs";
  for (const key of keys)
    terminal.print(`May log in to ${machines}: ${key.replace(/ \S+(\S{8})/, " ...$1")}`);
  printNotes(terminal, draft.notesWith(kept));
  const question = `${site === undefined ? "Write" : "Add"} this to ${siteFile}?`;
  if (
    flags.yes !== true &&
    !(await agrees(question, "Pass --yes to accept this proposal.", true))
  ) {
    throw new CliError(
      "nothing was written",
      EXIT.failed,
      "init --help lists what you can choose.",
    );
  }

  if (!request.hasProject) {
    const content = await terminal.during("packing pulumi-microvm", () => tarballOf(root, scratch));
    plan.files.set(TARBALL, { content });
  }
  writeFiles(directory, plan.files);
  for (const [path, { content }] of plan.replacements ?? []) {
    writeWhole(join(directory, path), content, 0o666);
  }
  // Last, because a second run takes a site with these hosts for a complete repository.
  if (site === undefined) {
    writeFiles(directory, new Map([[request.sitePath, { content: plan.siteText }]]));
  } else if (readFileSync(siteFile).equals(site.bytes)) {
    const content = encodeLike(site.bytes, plan.siteText);
    writeWhole(realpathSync(siteFile), content, statSync(siteFile).mode);
  } else {
    throw new CliError(`${siteFile} was edited meanwhile`, EXIT.failed, "Run init again.");
  }
  terminal.print(`Wrote ${siteFile}.\n`);
  return plan.model;
}

/** Installs what the repository needs, and prints the commands that remain. */
async function finish(
  terminal: Terminal,
  hosts: readonly Host[],
  request: Request,
  model: SiteModel,
  { steps, gitOps }: { steps: Remaining["steps"]; gitOps: GitOps | undefined },
): Promise<void> {
  const { directory, stack, hasProject, pin } = request;
  const isManaged = (host: Host): boolean =>
    model.hypervisors.some(({ name, system }) => name === host.name && system !== undefined);
  const kept = hosts
    .filter((host) => !isManaged(host) && !host.facts.claims.isManaged)
    .map((host) => ({
      ...host,
      networks: model.hypervisors.find(({ name }) => name === host.name)?.networks,
    }));
  const paths = ownPaths(request, hosts);
  const packages = packagesToInstall(directory, hasProject);
  const isAddition = request.flags.add === true;
  // The stack of a site with copies cannot be deployed, so the previous one stays selected.
  const previous =
    !isAddition && model.copies && (await selectedStack(directory).catch(() => undefined));
  const failures = await setUp(terminal, {
    directory,
    stack,
    hasProject,
    isAddition,
    paths,
    packages,
    kept,
    pin,
  });
  const select = (name: string) => tryPulumi(directory, ["stack", "select", `--stack=${name}`]);
  const selected = previous && (await select(previous)) !== undefined ? previous : stack;
  if (failures.length > 0) {
    throw new CliError(
      `the site is written, but not ready:\n  ${failures.join("\n  ")}`,
      EXIT.failed,
      gitOps === undefined
        ? "Correct that, and run the same command again: it keeps the files, and resumes."
        : RESUME,
    );
  }
  if (gitOps !== undefined) await complete(terminal, request, gitOps, paths);
  const other = request.otherSites.find((one) => one.model?.copies === undefined)?.stack;
  const back =
    other === undefined || selected !== stack
      ? ""
      : advice(` To change that: pulumi stack select ${other}`);
  if (!isAddition) terminal.print(`The stack ${selected} is selected.${back}\n`);
  const linesOf = ({ name }: Host): string =>
    readFileSync(join(directory, linesFile(name)), "utf8");
  terminal.print(
    remainingText({
      directory,
      isCurrentDirectory: realpathSync(directory) === process.cwd(),
      stack: request.otherSites.length > 0 ? stack : undefined,
      kept: kept.map((host) => ({ host, lines: linesOf(host) })),
      managed: hosts.filter(isManaged),
      pin,
      isAddition,
      passphraseFile: savedPassphrase(),
      ageKeyFile: gitOps !== undefined && existsSync(gitOps.keyFile) ? gitOps.keyFile : undefined,
      copies: model.copies && { stack, keyFile: gitOps?.copiesKeyFile },
      hasCluster: model.cluster !== undefined,
      kubeconfig: other && `kubeconfig-${basename(stack)}`,
      firstVm: model.vms[0]?.name,
      steps,
    }),
  );
}
