/**
 * The commands in the remedy of a script. The script writes a placeholder, such as `{k0s-log}`, so
 * a host can choose one of these commands, but cannot compose one. Pure.
 */
import { REINSTALL_REMEDY } from "../../base/remedies";
import { ownCommand, withoutCommandMarks } from "../../contract/commands";

const BACKUP_SETUP = { placeholder: "{backup-setup}", command: ownCommand("backup setup") };

/** For the agent of the backups, which writes its remedies as our other code does. */
export const toScriptAdvice = (remedy: string): string =>
  withoutCommandMarks(remedy.replaceAll(BACKUP_SETUP.command, BACKUP_SETUP.placeholder));

/** `machine`: where the script has run. */
export function fillScriptCommands(remedy: string, machine: string): string {
  const journal = (options: string): string => ownCommand(`ssh ${machine} journalctl ${options}`);
  return remedy
    .replaceAll("{if-reinstalled}", () => REINSTALL_REMEDY)
    .replaceAll(BACKUP_SETUP.placeholder, () => BACKUP_SETUP.command)
    .replaceAll("{k0s-log}", () => journal("-u k0s"))
    .replaceAll("{operations-log}", () => journal("-t pulumi-microvm"))
    .replaceAll("{last-boot-log}", () => journal("-b -1"))
    .replace(/\{keep-key (\w[\w.-]*)\}/g, (_, vm: string) =>
      ownCommand(`guest-key --from-host ${vm}`),
    );
}
