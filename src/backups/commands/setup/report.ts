/** The last lines of `backup setup`. */
import { readStackSettings } from "../../../base/stackSettings";
import { shownPath } from "../../../base/project";
import { pulumiCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { NO_MONITOR, NO_MONITOR_REMEDY, describeWhatToKeep } from "../../contract/firstBackups";
import { SITE_PASSPHRASE_SECRET } from "../../contract/siteBackup";
import { bareStackName } from "../../../commands/terminal/target";
import type { StackFlags } from "../../../commands/terminal/target";
import type { BackupSetUpPlan } from "./settings";

export const describeFilesToCommit = (siteFile: string, { stack }: StackFlags): string =>
  `Commit ${shownPath(siteFile)} and Pulumi.${bareStackName(stack)}.yaml.`;

/** What to keep, and whether an alarm is missing. */
export function describeOwnersDuties(flags: StackFlags, plan: BackupSetUpPlan): string {
  const keep = describeWhatToKeep(plan.bucket, [
    locatePassphrase(flags, process.env),
    ...(plan.hasAgeKey ? [] : ["the private key of one of cluster.backup.recipients"]),
  ]);
  if (plan.secrets.pingUrl !== undefined) return keep;
  return `${keep}\n${withRemedyBelow(NO_MONITOR, NO_MONITOR_REMEDY)}`;
}

/** In the order in which Pulumi looks for it. */
function locatePassphrase(flags: StackFlags, env: NodeJS.ProcessEnv): string {
  if (!readStackSettings(flags).hasPassphrase) {
    const command = pulumiCommand("config get", SITE_PASSPHRASE_SECRET);
    return `the access to the stack's secrets provider, and the output of: ${command}`;
  }
  const file = env["PULUMI_CONFIG_PASSPHRASE"] ? undefined : env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  return `the passphrase, which is in ${file ?? "$PULUMI_CONFIG_PASSPHRASE"}`;
}
