/** From hosts to all files that init writes. Nothing is written here. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { addTargetToCommands } from "../../../base/advice";
import { findProgram } from "../../../base/programs";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { networkNix } from "../../../contract/resources/network";
import { isLocalEndpoint } from "../../../site/hypervisor/thisMachine";
import { parseSiteWithWarnings } from "../../../site/load";
import type { SiteModel } from "../../../site/model";
import { SiteError } from "../../../site/parse/issues";
import { siteTraits } from "../../../site/traits";
import { failUsage } from "../../terminal/errors";
import { askYesNo } from "../../terminal/question";
import { isRecipeKey, recipeOfSite } from "./recipe";
import { siteIPv4s } from "./spread";
import { findFreeAddresses, lanOfHosts } from "./freeAddresses";
import { NIX_PLATFORMS, hostSetupWarnings } from "./hosts";
import type { NewHost } from "./hosts";
import { ipv4sInText, knownNetworks } from "./nat";
import { usablePin } from "./nixText";
import { entriesWithHostKey } from "./otherSites";
import { isUsedByOtherStacks, notShared } from "./otherStacks";
import type { RepoFiles } from "./pin";
import { lanAddressesNeeded, cluster, oneEach, buildSiteProposal, tooSmall } from "./proposal";
import type { ProposedRole, Proposal, Vm } from "./proposal";
import {
  PLATFORM_NIX_FILE,
  VENDOR_DIRECTORY,
  hostModulePath,
  projectFiles,
  managedHostFiles,
  readIfExists,
  readTemplateFile,
  vendoredFiles,
  ciWorkflowFiles,
} from "./repository";
import type { InitFlags, InitArgs } from "./request";
import { extendSiteText, forwardsApiPort, renderNewSite } from "./siteText";
import type { Choices } from "./siteText";

export interface InitPlan {
  siteText: string;
  model: SiteModel;
  /** Without the site file and the tarball. */
  files: RepoFiles;
  /** Paths that must not exist yet. */
  absent: string[];
  /** Files that take the place of unedited ones of the template. */
  replacements?: RepoFiles;
}

/** What the user is asked to accept. */
export interface InitDraft {
  plan: InitPlan;
  summary: string;
  /** `kept`: the user's files that stay in place of ours. */
  notesWith(kept: readonly string[]): string[];
}

/** Proposes a cluster or plain VMs for the hosts. Asks the user if the flags do not decide. */
export async function chooseNewVms(
  hosts: readonly NewHost[],
  { flags, site }: InitArgs,
): Promise<Vm[]> {
  if (flags.cluster === false) return oneEach(hosts, "vm");
  if (site !== undefined) {
    const roleOn = ({ uplink }: NewHost): ProposedRole =>
      uplink.nat === undefined ? "worker" : "vm";
    // No member of another host would reach a worker behind NAT.
    if (site.model.cluster !== undefined) {
      return [...new Set(hosts.map(roleOn))].flatMap((kind) =>
        oneEach(
          hosts.filter((host) => roleOn(host) === kind),
          kind,
        ),
      );
    }
    if (flags.cluster === undefined) return oneEach(hosts, "vm");
    const remedy = `Omit --cluster, or first add a cluster to the site: ${DOCS}/cluster.md.`;
    failUsage("the site has no cluster that the hosts could join", remedy);
  }
  const members = cluster(hosts, flags.storage);
  const needsCluster = flags.cluster === true || flags.gitops === true;
  // Beside another cluster, plain VMs are not what the user expects.
  const isExpected = hosts.some(
    (host) => isUsedByOtherStacks(host) && host.facts.tenancies.clusters.some(Boolean),
  );
  if ((needsCluster || isExpected) && members === undefined)
    throw tooSmall(hosts, "controller", "worker");
  if (members === undefined) return oneEach(hosts, "vm");
  const isDecided = needsCluster || flags.yes === true || !process.stdin.isTTY;
  const question = "Run a Kubernetes cluster in the VMs?";
  const isWanted = isDecided || (await askYesNo(question, "Pass --cluster or --no-cluster.", true));
  return isWanted ? members : oneEach(hosts, "vm");
}

/** The addresses that the sites have, also in a comment. */
export const takenAddresses = (
  sites: readonly { text: string; model: SiteModel | undefined }[],
): string[] =>
  sites.flatMap(({ text, model }) => [...ipv4sInText(text), ...(model ? siteIPv4s(model) : [])]);

export const NO_RANGE =
  "Services of the type LoadBalancer get no address, because init found no free private one in " +
  "the workers' network. Set cluster.loadBalancer.range: " +
  `${DOCS}/hosts.md#addresses-for-services.`;

/** Gives the VMs their addresses, and a new cluster in the LAN a range for its Services. */
export async function assignAddresses(
  hosts: readonly NewHost[],
  vms: readonly Vm[],
  { site, range, otherSites, recipe }: InitArgs,
): Promise<Proposal> {
  const sites = [...(site === undefined ? [] : [site]), ...otherSites];
  const names = sites
    .flatMap(({ model }) => (model ? [...model.hypervisors, ...model.vms] : []))
    .map(({ name }) => name);
  const inLan = hosts.filter(({ uplink }) => uplink.nat === undefined);
  const lan = lanOfHosts(inLan);
  const hasServices =
    site === undefined && vms.some(({ kind, host }) => kind === "worker" && inLan.includes(host));
  const wanted = {
    machines: lanAddressesNeeded(vms),
    services: hasServices ? recipe.serviceAddressCount : 0,
  };
  const withStep = async (addressStep: number): Promise<Proposal> => {
    const spread = siteTraits(site?.model).spread ?? recipe.spreadWith(addressStep);
    const search = { hosts: inLan, range, taken: takenAddresses(sites), spread, recipe };
    const free = lan && (await findFreeAddresses(lan, wanted, search));
    const proposal = buildSiteProposal(hosts, vms, free?.machines ?? [], names, spread);
    return { ...proposal, ...(hasServices && free && { services: free.services }) };
  };
  for (const step of site === undefined ? recipe.widerSteps(vms.length, wanted.services) : []) {
    const proposal = await withStep(step).catch(() => undefined);
    if (proposal !== undefined && proposal.services?.length !== 0) return proposal;
  }
  return withStep(vms.length);
}

const PLATFORM = `${process.arch === "arm64" ? "aarch64" : "x86_64"}-${process.platform}`;

type Destination = Pick<
  InitArgs,
  | "flags"
  | "directory"
  | "shortStack"
  | "project"
  | "hasProject"
  | "siteFile"
  | "root"
  | "pin"
  | "site"
> &
  Partial<Pick<InitArgs, "otherSites">>;

export const systemChoicesFrom = ({ manageSystem }: InitFlags): Choices => ({
  managesSystem: manageSystem === true,
  platform: PLATFORM,
});

/** Plans the files of a new site, or of a site that gets further hosts. */
export function planFromProposal(
  proposal: Proposal,
  request: Destination,
  operatorKeys: readonly string[],
): InitPlan {
  const { flags, project, root, site, shortStack: stack } = request;
  const choices = systemChoicesFrom(flags);
  const template = readTemplateFile(root, "stacks/prod.yaml");
  const siteText =
    site === undefined
      ? renderNewSite(proposal, { ...choices, project, stack, operatorKeys, template })
      : extendSiteText(site, proposal, choices);
  return planFromSiteText(siteText, proposal.hosts, request);
}

/** The files for a site text. `hosts`: those that are new in it. */
export function planFromSiteText(
  siteText: string,
  hosts: readonly NewHost[],
  request: Destination,
): InitPlan {
  const { flags, directory, project, hasProject, root, pin } = request;
  const choices = systemChoicesFrom(flags);
  const model = parseGeneratedSite(siteText, request.siteFile);

  const hasWorkers = model.vms.some(({ role }) => role === "worker");
  const managed = hosts.filter((host) => choices.managesSystem && !isUsedByOtherStacks(host));
  const kept = hosts.filter((host) => !managed.includes(host) && !host.facts.tenancies.isManaged);
  const needsVendoring =
    (!hasProject && pin === undefined) || kept.some((host) => usablePin(host, pin) === undefined);
  const isVendored = hasProject && existsSync(join(directory, VENDOR_DIRECTORY));
  // The modules/host.nix of an existing repository may not pass these on.
  const inherited = {
    gateway:
      hasProject && hosts.some(({ uplink }) => uplink.gateway !== undefined)
        ? undefined
        : (model.network?.gateway ?? undefined),
    nameservers: hasProject ? [] : (model.network?.nameservers ?? []),
    operatorKeys: hasProject ? [] : model.operatorKeys,
  };
  const files: RepoFiles = new Map([
    ...(hasProject
      ? []
      : projectFiles({ name: project, stack: request.shortStack, hosts, hasWorkers, root, pin })),
    ...newWorkflows(request, model),
    ...(needsVendoring && !isVendored ? vendoredFiles(root) : []),
    ...managedHostFiles(managed, inherited),
  ]);
  // The lines of a previous host with the same name would give this host that host's address.
  const absent = [
    ...hosts
      .filter(({ hop }) => entriesWithHostKey(request.otherSites ?? [], hop.hostKey).length === 0)
      .map(({ name }) => hostModulePath(name)),
    ...(hasProject ? [] : ["Pulumi.yml"]),
  ];
  return { siteText, model, files, absent };
}

/**
 * The first site of each family brings its workflows. An existing repository keeps its files, and
 * gets none for a forge that it does not use.
 */
function newWorkflows(request: Destination, model: SiteModel): RepoFiles {
  const { root, shortStack, directory, hasProject, site, otherSites = [] } = request;
  const recipe = recipeOfSite(model);
  const isFirst = otherSites.every((other) => recipeOfSite(other.model).family !== recipe.family);
  const has = (path: string): boolean => existsSync(join(directory, path));
  const files = isFirst && site === undefined ? ciWorkflowFiles(root, shortStack, recipe) : [];
  return new Map(files.filter(([path]) => !hasProject || (has(dirname(path)) && !has(path))));
}

/** Parses a site that init has rendered. Errors have no lines: the user has not seen the text. */
export function parseGeneratedSite(text: string, file: string): SiteModel {
  try {
    return parseSiteWithWarnings(text, file).model;
  } catch (error) {
    if (!(error instanceof SiteError)) throw error;
    const issues = error.issues.map(({ path, what }) => `${path.join(".")}: ${what}`);
    const ofSite = error.issues.find(({ path }) => isRecipeKey(path) || path[1] === "loadBalancer");
    failUsage(
      `the site would be invalid with these hosts: ${issues.join("; ")}`,
      ofSite?.remedy ??
        "Correct that on the host, in your SSH configuration, or in the existing site.",
    );
  }
}

/** What the user must know before init writes. `kept`: the user's files that replace ours. */
export function notesOf(
  hosts: readonly NewHost[],
  request: InitArgs,
  { model, files }: InitPlan,
  kept: readonly string[],
): string[] {
  const { flags, directory, root, site, hasProject } = request;
  const ownFlake = hasProject ? readIfExists(join(directory, "flake.nix")) : undefined;
  const flake = ownFlake ?? readTemplateFile(root, "flake.nix");
  const release = /nixpkgs\/nixos-(\d\d\.\d\d)/.exec(flake)?.[1];
  const linesOf = (text: string): string[] =>
    text.split(/\r?\n/).filter((line) => /^[^#]/.test(line));
  const ignored = kept.includes(".gitignore")
    ? linesOf(readFileSync(join(directory, ".gitignore"), "utf8"))
    : undefined;
  const unignored = linesOf(String(files.get(".gitignore")?.content ?? "")).filter(
    (line) => ignored?.includes(line) === false,
  );
  const missing = ["helm", "kubectl"].filter((program) => findProgram(program) === undefined);
  const hasNewVms = flags.fromInventory === undefined;
  const isManaged = (name: string): boolean =>
    model.hypervisors.some((one) => one.name === name && one.system !== undefined);
  const notes = [
    ...hosts.flatMap((host) =>
      hostSetupWarnings(host, { hasNewVms, managesSystem: isManaged(host.name) }),
    ),
    notShared(hosts)?.remedy,
    ...hosts.filter(isUsedByOtherStacks).flatMap((host) => sharingNotes(host, model, flags)),
    ...hosts.map((host) => tunnelNote(host, model)),
    ...hosts.flatMap(({ name, facts }) => [
      releaseNote(name, facts.release, release, isManaged(name)),
      hasProject &&
        facts.platform === NIX_PLATFORMS.arm &&
        `${name} has ARM processors. Give its VMs that platform: in ${PLATFORM_NIX_FILE} if the ` +
          `repository has it, else as ${DOCS}/hosts.md describes.`,
    ]),
    site === undefined &&
      flags.cluster !== false &&
      hasNewVms &&
      cluster(hosts) === undefined &&
      `There is no cluster, because ${tooSmall(hosts, "controller", "worker").message}.`,
    hasNewVms &&
      model.cluster !== undefined &&
      missing.length > 0 &&
      `The cluster needs ${missing.join(" and ")} on PATH. For the commands that install ` +
        `them, run: ${addTargetToCommands(ownCommand("doctor"), {})}`,
    unignored.length > 0 &&
      `.gitignore stays as it is. Add these lines to it: ${unignored.join(" ")}`,
  ];
  return notes.filter((note) => typeof note === "string");
}

function sharingNotes({ name, facts }: NewHost, model: SiteModel, flags: InitFlags) {
  const { stacks, isManaged } = facts.tenancies;
  const missing = (model.hypervisors.find((one) => one.name === name)?.networks ?? []).filter(
    (wanted) => !knownNetworks(facts).some((one) => one.name === wanted.name),
  );
  return [
    `${name} is shared with ${stacks.join(" and ")}.` +
      (isManaged || flags.manageSystem === true ? " This stack does not deploy its system." : ""),
    isManaged &&
      !facts.isPrepared &&
      `${name} is no hypervisor yet. First run up in the stack that has its system.`,
    ...missing.map(
      (one) => `Add this to the configuration of ${name}, and switch: ${networkNix(one)}`,
    ),
  ];
}

function tunnelNote(host: NewHost, { vms }: SiteModel): string | false {
  if (host.uplink.nat === undefined || forwardsApiPort(host) || isLocalEndpoint(host.hop))
    return false;
  const controller = vms.find((vm) => vm.hypervisor === host.name && vm.role === "controller");
  return (
    controller !== undefined &&
    `${host.name} forwards no port to ${controller.name}, so kubectl needs a tunnel: see ` +
      `${DOCS}/getting-started.md#a-second-stack.`
  );
}

function releaseNote(
  host: string,
  own: string | undefined,
  ofFlake: string | undefined,
  isManaged: boolean,
): string | false {
  if (own === undefined || ofFlake === undefined || own === ofFlake) return false;
  if (own > ofFlake) {
    return (
      isManaged &&
      `\`up\` would downgrade ${host} from NixOS ${own} to ${ofFlake}. Set the input ` +
        "nixpkgs in flake.nix to the release of the host first."
    );
  }
  const why = isManaged
    ? "`up` refuses a switch that replaces D-Bus, as from 25.11 to 26.05."
    : "Our modules are not tested with older releases.";
  return (
    `${host} runs NixOS ${own}, and the flake has ${ofFlake}. ` +
    `Upgrade the host, and reboot it first: ${why}`
  );
}
