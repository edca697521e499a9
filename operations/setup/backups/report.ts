/** What `backup setup` and `pvc add-backups` tell the owner about the backups. */
import { dirname } from "node:path";
import { shownPath } from "../../../base/project";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import {
  backupFilePaths,
  hasOnlyImportedControllers,
  withClusterBackups,
} from "../../../site/gitops/backups";
import { bareStackName } from "../../terminal/target";
import type { StackFlags } from "../../terminal/target";
import { PING_VARIABLE, hasPingUrl } from "./secrets";
import type { BackupsInTree } from "./tree";

export function describeCommit({ isCommitted, credentials, tree }: BackupsInTree): string {
  const directory = dirname(dirname(backupFilePaths(tree).schedule));
  const line = isCommitted ? `Committed: ${shownPath(directory)}` : "The tree needs no change.";
  if (credentials !== "kept") return line;
  return `${line}\nThe tree keeps the credentials that it had. Change them with sops.`;
}

/** The end of a setup that has deployed the backups. */
export const describeFinishedSetUp = (added: BackupsInTree, flags: StackFlags): string =>
  [...describeCoverage(added), ...numbered(listOwnerSteps(added, flags))].join("\n");

/** The output of a command that has only committed them. */
export function describeAddedBackups(added: BackupsInTree, flags: StackFlags): string {
  const isFirst = added.credentials !== "unasked" && added.site.copies === undefined;
  const deploy = isFirst
    ? `Deploy them, and make the first backups: ${ownCommand("backup setup")}`
    : `Deploy the commit, through your pull request or with: ${ownCommand("up")}`;
  const steps = numbered([deploy, ...listOwnerSteps(added, flags)]);
  return [describeCommit(added), ...describeCoverage(added), ...steps].join("\n");
}

const numbered = (steps: readonly string[]): string[] => [
  "Next:",
  ...steps.map((step, index) => `  ${index + 1}. ${step.replaceAll("\n", "\n     ")}`),
];

function describeCoverage(added: BackupsInTree): string[] {
  const { site, repository, namespaces, scope } = added;
  const present =
    namespaces.length === 0 ? "No app has a PVC yet." : `PVCs in ${list(namespaces)} get backups.`;
  if (site.copies !== undefined) {
    return [
      present,
      "Each temporary cluster has its own restic repository, and checks it daily. It calls no URL.",
    ];
  }
  const later =
    scope === "all"
      ? "Those of new apps will too."
      : "Others get none until you name them with -n.";
  return [
    ...(repository === undefined ? [] : [`The backups go to ${repository}`]),
    `${present} ${later}`,
    ...explainMissingClusterBackups(added),
  ];
}

function explainMissingClusterBackups({ site, hasCheck }: BackupsInTree): string[] {
  const lack = "so the bucket gets no backups of the cluster";
  if (!hasCheck) return [`Only K8up's pods reach this address, ${lack}, and no daily check.`];
  if (hasOnlyImportedControllers(site)) {
    return [`All controllers are imported, ${lack}, and the daily check expects none.`];
  }
  if (withClusterBackups(site).cluster?.backup !== undefined) return [];
  return [
    `The tree is not encrypted with age, ${lack}. Set cluster.backup.recipients in the site.`,
  ];
}

function listOwnerSteps(added: BackupsInTree, { stack }: StackFlags): string[] {
  const { site, tree, ofStack, namespaces, hasCheck, hasStackKey } = added;
  const ofDatabases = namespaces.length > 0 ? [DATABASE_STEP] : [];
  if (site.copies !== undefined) return ofDatabases;
  const config = `Pulumi.${bareStackName(stack)}.yaml`;
  return [
    `Push this repository, with ${config}, to a server outside the cluster.`,
    "Save the passphrase and your SSH key in a password manager.\n" + locatePassphrase(process.env),
    ...(hasStackKey ? [] : ["Also save the age key of the tree: the stack has no ageKey."]),
    ...(hasCheck && !hasPingUrl(tree, ofStack) ? [ALARM_STEP] : []),
    ...ofDatabases,
  ];
}

const DATABASE_STEP =
  "Let each database write dumps, or its backup can be corrupt:\n" + `${DOCS}/backups.md#databases`;

const ALARM_STEP =
  "Set up the alarm, with the URL of a monitor such as Uptime Kuma:\n" +
  `${PING_VARIABLE}='URL' ${ownCommand("backup setup")}`;

/** In the order in which Pulumi looks for it. */
function locatePassphrase(env: NodeJS.ProcessEnv): string {
  const place = env["PULUMI_CONFIG_PASSPHRASE"]
    ? "$PULUMI_CONFIG_PASSPHRASE"
    : env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  return place
    ? `The passphrase opens the backups. It is in ${place}`
    : "If the stack has no passphrase, its secrets provider opens the backups.";
}
