/** What `init`, `backup setup`, `status` and the provider share about new backups. Pure. */
import { ownCommand } from "../../contract/commands";

export const PING_VARIABLE = "BACKUP_PING_URL";

export const NO_MONITOR =
  "If the backups fail, nobody is told: the daily check has no monitor to call.";
export const NO_MONITOR_REMEDY =
  "Pass the URL of a monitor such as Uptime Kuma: " +
  `${PING_VARIABLE}='URL' ${ownCommand("backup setup")}`;

/** `secrets`: what opens the backups, one line for each. */
export const describeWhatToKeep = (bucket: string, secrets: readonly string[]): string =>
  [
    "Save these in a password manager. They bring everything back, also this repository:",
    `the address ${bucket}, and its keys`,
    ...secrets,
    "your SSH key",
  ].join("\n  ");
