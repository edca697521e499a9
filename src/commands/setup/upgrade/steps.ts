/**
 * The steps of an upgrade that only the owner can take, as far as they apply to this repository.
 * They follow from its files and its last commit, so a repeat prints them again. It reads no state.
 * "To upgrade" in CHANGELOG.md has the same steps for all sites.
 */
import { basename, join } from "node:path";
import { tryReadFile } from "../../../base/files";
import { tryGit } from "../../../base/git";
import { printable } from "../../../base/printable";
import { siteFilesByStack } from "../../../base/stackFiles";
import { readStackSettings } from "../../../base/stackSettings";
import type { StackSettings } from "../../../base/stackSettings";
import { compareVersions } from "../../../base/version";
import { BACKUP_SECRETS, SITE_PASSPHRASE_SECRET } from "../../../backups/contract";
import { ownProjectCommand, pulumiCommand } from "../../../contract/commands";
import { parseJson } from "../../../contract/json";
import { DOCS } from "../../../contract/manual";
import { isWorker } from "../../../contract/names";
import { list, shortList } from "../../../contract/plural";
import { tryLoadSites } from "../../../site/stack";
import { siteTraits } from "../../../site/traits";
import { readProjectName } from "../../pulumi/config";
import { VENDOR_DIRECTORY } from "../init/repository";
import { WORKFLOW_CONFLICT_REMEDY } from "../workflows/installed";
import type { FlakeInputPlan } from "./flake";
import { listOwnHostPins } from "./hostPins";
import { parseOwnLockEntry } from "./release";

/** The steps below lead from this release. Users of an older one also need the changelog. */
const LAST_RELEASE = "0.18.0";
const CHANGELOG = "node_modules/pulumi-microvm/CHANGELOG.md";
const MAX_FILES = 4;

export interface UpgradeLeftovers {
  input: FlakeInputPlan;
  /** The workflows with conflict markers. */
  conflicts: readonly string[];
}

interface UpgradedStack extends StackSettings {
  name: string;
  hasCluster: boolean;
  hasBucket: boolean;
  /** It has a cluster, but neither installs Cilium nor states `cluster.podFirewall`. */
  leavesPodsOpen: boolean;
}

/** In their order. Empty if the last commit already has this release. */
export async function findUpgradeSteps(project: string, left: UpgradeLeftovers): Promise<string[]> {
  const unfinished = [...finishFlake(left.input), ...finishWorkflows(left.conflicts)];
  const hosts = await switchHosts(project);
  const files = ["flake.lock", "package-lock.json", "vendor"];
  const isCommitted = !(await isUncommitted(project, ...files));
  if (isCommitted && unfinished.length + hosts.length === 0) return [];

  const age = compareVersions(await readFormerVersion(project), LAST_RELEASE);
  const all = readStacks(project);
  const stacks = age <= 0 ? all : [];
  const withBucket = stacks.filter(({ hasBucket }) => hasBucket);
  return [
    ...unfinished,
    ...(age < 0 ? [`Follow "To upgrade" of each version that you skip: ${CHANGELOG}`] : []),
    ...acceptSiteVersion(project, stacks),
    ...(stacks.some(({ hasCluster }) => hasCluster) ? await replacePodFirewall(project) : []),
    ...stacks.filter(({ leavesPodsOpen }) => leavesPodsOpen).map(keepPodsClosed),
    ...(withBucket.length > 0 ? await trackFiles(project) : []),
    ...withBucket.flatMap(setPassphrase),
    ...hosts,
    deploy(
      all,
      stacks.some(({ hasCluster }) => hasCluster),
    ),
    ...withBucket.flatMap(unmaskAccessKey),
    ...withBucket.map((stack) => reviewOldBackups(project, stack)),
  ];
}

/** Also true without Git, where nobody can tell. */
async function isUncommitted(project: string, ...paths: string[]): Promise<boolean> {
  return (await tryGit(project, "status", "--porcelain", "--", ...paths)) !== "";
}

/** That of the last commit. A repository without one gets the steps of this release. */
async function readFormerVersion(project: string): Promise<string> {
  const lock = await tryGit(project, "show", "HEAD:./package-lock.json");
  return parseOwnLockEntry(parseJson(lock ?? ""))?.version ?? LAST_RELEASE;
}

/** If a site file has errors, its stack's settings tell whether it has a bucket. */
function readStacks(directory: string): UpgradedStack[] {
  return [...siteFilesByStack(directory)].flatMap(([name, file]) => {
    const [site] = tryLoadSites(file, name) ?? [];
    if (!siteTraits(site).isRecoverable) return [];
    const settings = readStackSettings({ directory, stack: name });
    const hasPassword = settings.keys.includes(BACKUP_SECRETS.password);
    return {
      ...settings,
      name,
      hasCluster: site === undefined || site.cluster !== undefined,
      hasBucket: hasPassword && (site === undefined || site.cluster?.backup?.bucket !== undefined),
      leavesPodsOpen:
        site?.cluster !== undefined &&
        site.cluster.podFirewall === undefined &&
        site.vms.some(({ role }) => isWorker(role)) &&
        site.gitOps?.seeds.some((seed) => seed.name === "cilium") !== true,
    };
  });
}

function finishFlake({ url, isLeftToUser }: FlakeInputPlan): string[] {
  if (!isLeftToUser || url === undefined) return [];
  return [
    "flake.nix has no line `pulumi-microvm.url`. If your flake imports our modules, give that " +
      `input this address, and run nix flake lock:\n${url}`,
  ];
}

const finishWorkflows = (conflicts: readonly string[]): string[] =>
  conflicts.length === 0
    ? []
    : [`Your edits conflict with the template in ${list(conflicts)}. ${WORKFLOW_CONFLICT_REMEDY}`];

function acceptSiteVersion(project: string, stacks: readonly UpgradedStack[]): string[] {
  const flake = tryReadFile(join(project, "flake.nix"));
  if (flake?.includes("mkSite") !== false || !stacks.some((one) => one.hasCluster)) return [];
  return [
    "Your flake does not call mkSite, so let it accept the version 7 of site.json:\n" +
      `${DOCS}/hosts.md#the-flake-output`,
  ];
}

async function replacePodFirewall(project: string): Promise<string[]> {
  const found = await tryGit(project, "grep", "-l", "pod-firewall", "--", "*.nix", ":!vendor");
  if (found === undefined) return [];
  return [
    `Remove the unit pod-firewall from ${printable(shortList(MAX_FILES, found.split("\n")))}. ` +
      "If it is disabled there, set cluster.podFirewall: false in the site file.",
  ];
}

const keepPodsClosed = ({ name }: UpgradedStack): string =>
  `The stack ${name} does not install Cilium. To keep its pods closed to the LAN, set ` +
  `cluster.podFirewall: true:\n${DOCS}/security.md#pods-and-the-lan`;

async function trackFiles(project: string): Promise<string[]> {
  const found = (await tryGit(project, "ls-files", "--others", "--exclude-standard")) ?? "";
  if (found === "") return [];
  const names = printable(shortList(MAX_FILES, found.split("\n")));
  return [`The backup now has only what Git tracks. If the site needs them, git add: ${names}`];
}

function setPassphrase({ name, hasPassphrase, keys }: UpgradedStack): string[] {
  if (hasPassphrase || keys.includes(SITE_PASSPHRASE_SECRET)) return [];
  return [
    `Give the stack ${name} a long random passphrase for the backup of this repository, and ` +
      `keep it:\n${pulumiCommand("config set", `--secret ${SITE_PASSPHRASE_SECRET}`, name)}`,
  ];
}

async function switchHosts(project: string): Promise<string[]> {
  const pins = listOwnHostPins(project);
  const hasChanged = await Promise.all(
    pins.map(({ name, importsCopy }) =>
      isUncommitted(project, name, ...(importsCopy ? [VENDOR_DIRECTORY] : [])),
    ),
  );
  const changed = pins.filter((_, index) => hasChanged[index]);
  if (changed.length === 0) return [];
  const hosts = printable(list(changed.map(({ name }) => basename(name, ".nix"))));
  const copy = changed.some(({ importsCopy }) => importsCopy) ? ` and ${VENDOR_DIRECTORY}` : "";
  return [
    `Copy hosts/NAME.nix${copy} to ${hosts}, and switch there:\n` +
      `${DOCS}/operations.md#upgrade-pulumi-microvm`,
  ];
}

function deploy(stacks: readonly UpgradedStack[], mustComeAlone: boolean): string {
  const options = stacks.length > 1 ? stacks.map(({ name }) => ` --stack ${name}`) : [""];
  const alone = mustComeAlone ? ", without any change that restarts a worker" : "";
  const commands = options.map((option) => ownProjectCommand(`up${option}`));
  return [`Review and commit the changes. Then deploy them${alone}:`, ...commands].join("\n");
}

function unmaskAccessKey({ name, secretKeys }: UpgradedStack): string[] {
  if (!secretKeys.includes(BACKUP_SECRETS.accessKey)) return [];
  return [
    "If messages have [secret] in place of the bucket's user, run:\n" +
      ownProjectCommand(`backup setup --stack ${name}`),
  ];
}

const reviewOldBackups = (project: string, { name }: UpgradedStack): string =>
  `Earlier backups in ${readProjectName(project)}.${name}.site may have untracked files.\n` +
  "The bucket's keys were a Secret of the cluster. If either may have been exposed, see:\n" +
  `${DOCS}/operations.md#after-0180`;
