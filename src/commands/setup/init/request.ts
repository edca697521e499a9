/** Checks the arguments of init and the directory, before a host is contacted. */
import { packageDirectory } from "../../../base/packageFiles";
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { findProgram } from "../../../base/programs";
import { defaultSiteFiles, isSiteModule } from "../../../base/project";
import { decodeUtfText } from "../../../base/utfText";
import { DOCS } from "../../../contract/manual";
import { loadSiteWithWarnings } from "../../../site/load";
import { requireOneSiteFile } from "../../../site/stack";
import { readProjectName } from "../../pulumi/config";
import { failUsage } from "../../terminal/errors";
import { parseIPv4Range } from "./lan";
import { readOtherSites } from "./otherSites";
import { installedGitPin } from "./pin";
import { checkRecipeFlags, defaultStackName, requestedRecipe, requireOwnStacks } from "./recipe";
import type { RecipeFlags } from "./recipe";
import { requireEditableSite } from "./siteBytes";
import { siteModuleAsYaml } from "./siteModule";

/** Where the volumes of apps are: on one worker with OpenEBS, or also replicated by Ceph. */
export type StorageKind = "local" | "ceph";

export interface InitFlags extends RecipeFlags {
  directory: string;
  stack?: string;
  yes?: boolean;
  /** Default: a cluster if one fits. */
  cluster?: boolean;
  /** Default: a question on a terminal, else no. */
  gitops?: boolean;
  /** Default: Ceph if it survives the loss of a host, after a question on a terminal. */
  storage?: StorageKind;
  add?: boolean;
  name?: string;
  operatorKey?: string[];
  addresses?: string;
  hostKey?: string[];
  stateVersion?: string;
  /** The address of the bucket for the backups. Default: a question on a terminal, else none. */
  bucket?: string;
}

export type InitArgs = ReturnType<typeof resolveInitRequest>;

/** The directory of a site in a repository that has other files where ours would be. */
const NESTED = "pulumi";

const NAME = /^[A-Za-z0-9][\w.-]{0,99}$/;
const NAME_REMEDY = "Use up to 100 letters, digits, '-', '_' and '.', and begin with a letter.";

/** Checks the arguments, and reads what the directory already has. */
export function resolveInitRequest(destinations: readonly string[], flags: InitFlags) {
  checkArguments(destinations, flags);
  const { directory: given, stack = defaultStackName(flags) } = flags;
  if (statSync(given, { throwIfNoEntry: false })?.isDirectory() === false) {
    failUsage(`${given} is not a directory`, "Correct -C DIRECTORY.");
  }
  const isNested = flags.fromInventory !== undefined && isTaken(given);
  const directory = isNested ? join(given, NESTED) : given;
  const shortStack = stack.split("/").pop() ?? stack;
  const [found] = defaultSiteFiles(directory, shortStack);
  const sitePath = `stacks/${basename(found ?? `${shortStack}.yaml`)}`;
  const siteFile = join(directory, sitePath);
  requireOneSiteFile({ project: directory, stack: shortStack, file: siteFile });
  if (found === undefined && flags.add === true) {
    failUsage(`there is no ${siteFile} to extend`, "Name the site with -C and -s, or omit --add.");
  }
  const stacks = join(directory, "stacks");
  // init writes the site file last. So without one, the other files may be incomplete.
  const hasProject =
    existsSync(join(directory, "Pulumi.yaml")) &&
    existsSync(stacks) &&
    readdirSync(stacks).some((name) => /\.ya?ml$/.test(name) || isSiteModule(name));
  const project = hasProject ? readProjectName(directory) : (flags.name ?? nameAfter(given));
  if (flags.name !== undefined && flags.name !== project) {
    failUsage(`the project in ${directory} already has the name ${project}`, "Omit --name.");
  }
  const root = packageDirectory();
  const site = found === undefined ? undefined : siteIn(siteFile, flags);
  const recipe = requestedRecipe(flags, siteFile, site?.model);
  const others = hasProject ? readOtherSites(directory, shortStack) : [];
  if (site === undefined) requireOwnStacks(shortStack, flags, others);
  return {
    flags,
    directory,
    stack,
    shortStack,
    project,
    hasProject,
    sitePath,
    siteFile,
    root,
    isNested,
    site,
    recipe,
    otherSites: others,
    pin: installedGitPin(root),
    range: parseIPv4Range(flags.addresses ?? ""),
  };
}

/** The flake of the present systems must stay, and so must an inventory that is called hosts. */
function isTaken(directory: string): boolean {
  const has = (path: string): boolean => existsSync(join(directory, path));
  // A run that was cut has written Pulumi.yaml before these.
  return (has("flake.nix") || has("hosts")) && !has("Pulumi.yaml");
}

function checkArguments(destinations: readonly string[], flags: InitFlags): void {
  const { stack = "prod", name, addresses, hostKey = [], stateVersion } = flags;
  const ofFlux = flags.storage === undefined ? "--gitops" : "--storage";
  if (flags.fromInventory === undefined && destinations.length === 0) {
    failUsage("init needs hosts", "Name them as [USER@]HOST, or pass --from-inventory FILE.");
  }
  if (flags.fromInventory !== undefined && destinations.length > 0) {
    failUsage("--from-inventory takes the hosts from the inventory", "Name no hosts.");
  }
  if (flags.fromInventory !== undefined && flags.add === true) {
    failUsage("--from-inventory does not extend a site", "Omit --add. For a second site: -s STACK");
  }
  if (flags.storage !== undefined && flags.gitops === false) {
    failUsage("--storage needs Flux, which runs the storage", "Omit --storage or --no-gitops.");
  }
  if (flags.gitops === true && flags.fromInventory !== undefined) {
    failUsage(
      `${ofFlux} does not take over an imported cluster`,
      `Omit it, and see ${DOCS}/import.md.`,
    );
  }
  checkRecipeFlags(flags);
  if (flags.gitops === true && flags.cluster === false) {
    failUsage(`${ofFlux} needs a cluster`, `Omit ${ofFlux} or --no-cluster.`);
  }
  if (flags.bucket !== undefined && flags.cluster === false) {
    failUsage("--bucket needs a cluster", "Omit --bucket or --no-cluster.");
  }
  if (flags.bucket !== undefined && (flags.add === true || flags.fromInventory !== undefined)) {
    failUsage(
      "--bucket is only for a new site with new VMs",
      "Omit it. The command `backup setup` adds backups afterwards.",
    );
  }
  for (const destination of destinations) {
    if (/^(ssh:\/\/)?(\w[\w.@-]*@)?[\w[][\w.:[\]-]*$/.test(destination)) continue;
    failUsage(`${JSON.stringify(destination)} is not a host`, "Write [USER@]HOST as for ssh.");
  }
  if (!stack.split("/").every((part) => NAME.test(part))) {
    failUsage(`--stack ${stack} is not a valid name`, NAME_REMEDY);
  }
  if (name !== undefined && !NAME.test(name)) failUsage(`--name ${name} is not valid`, NAME_REMEDY);
  if (addresses !== undefined && parseIPv4Range(addresses) === undefined) {
    failUsage(
      `--addresses ${addresses} is not a range`,
      "Write 192.0.2.20-192.0.2.29, or 192.0.2.64/27.",
    );
  }
  for (const key of hostKey.filter((one) => !/^SHA256:[A-Za-z0-9+/]{43}$/.test(one))) {
    failUsage(
      `--host-key ${key} is not a fingerprint`,
      "Write it as ssh-keygen -l does: SHA256:...",
    );
  }
  if (stateVersion !== undefined && !/^\d\d\.\d\d$/.test(stateVersion)) {
    failUsage(`--state-version ${stateVersion} is not a release of NixOS`, "Write it like 25.11.");
  }
  if (flags.add === true && flags.operatorKey !== undefined) {
    failUsage("--add does not change the keys of a site", "Add the key to ssh.operatorKeys there.");
  }
  if (findProgram("ssh") === undefined)
    failUsage("ssh is not on PATH", "Install OpenSSH's client.");
}

const nameAfter = (directory: string): string =>
  basename(directory)
    .replace(/[^\w.-]+/g, "-")
    .replace(/^[_.-]+/, "")
    .slice(0, 100) || "site";

function siteIn(file: string, { add, gitops }: InitFlags) {
  const { model } = loadSiteWithWarnings(file);
  const bytes = readFileSync(file);
  if (isSiteModule(file)) return { bytes, text: siteModuleAsYaml(file), model };
  if (add === true || gitops === true) requireEditableSite(file, add ? "--add" : "--gitops");
  return { bytes, text: decodeUtfText(bytes, true), model };
}
