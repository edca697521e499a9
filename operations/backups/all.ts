/** `pulumi-microvm backup --all`: backs up the cluster, and then the claims. */
import { EXIT, messageWithRemedy } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { wasInterrupted } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { claimsBackupCommand } from "./claims/command";
import { backupCommand } from "./cluster/backup";

export interface BackupParts {
  cluster: boolean;
  claims: boolean;
}

/** A failure of the cluster's backup does not cost that of the claims. */
export async function backUpEverything(
  terminal: Terminal,
  flags: StackFlags,
  parts: BackupParts = { cluster: true, claims: true },
): Promise<ExitCode> {
  const codes: ExitCode[] = [];
  if (parts.cluster) {
    const code = await backupCommand(terminal, flags).catch((error: unknown) => {
      if (wasInterrupted()) throw error;
      terminal.note(`error: ${messageWithRemedy(error)}`);
      return EXIT.failed;
    });
    codes.push(code);
  }
  if (parts.claims) codes.push(await claimsBackupCommand(terminal, [], flags));
  // The code of findings would hide a failure.
  if (codes.includes(EXIT.failed)) return EXIT.failed;
  return codes.find((code) => code !== EXIT.done) ?? EXIT.done;
}
