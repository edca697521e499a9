/** Why a script did not run after the login, by what sudo or the login shell printed. Pure. */
import { ProviderError } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";

const OTHER_USER = "or set ssh.user in the site to root.";

const FAULTS: readonly { words: RegExp; reason: ErrorReason; what: string; remedy: string }[] = [
  {
    words: /^sudo.*(password is required|authentication is required|terminal is required)/im,
    reason: "authentication",
    what: "sudo asks for a password",
    remedy:
      "Allow sudo without a password for this user (NixOS: security.sudo.extraRules with " +
      `NOPASSWD), ${OTHER_USER}`,
  },
  {
    words: /is not in the sudoers file|is not allowed to (execute|run sudo)|may not run sudo/,
    reason: "authentication",
    what: "the user may not use sudo",
    remedy: `Allow this user to run /bin/sh with sudo and without a password, ${OTHER_USER}`,
  },
  {
    words: /must have a tty to run sudo/,
    reason: "authentication",
    what: "sudo requires a terminal",
    remedy: `Remove requiretty from sudoers, ${OTHER_USER}`,
  },
  {
    words: /sudo: (command )?not found|command not found: sudo/,
    reason: "authentication",
    what: "sudo is not installed",
    remedy: `Install it (NixOS: security.sudo.enable), ${OTHER_USER}`,
  },
  {
    words: /Your (password|account) has expired|Password change required/,
    reason: "authentication",
    what: "the password or the account of the user has expired",
    remedy: "Renew it on the console, with passwd or chage.",
  },
  {
    words: /No space left on device|Disk quota exceeded/,
    reason: "operation",
    what: "a file system is full",
    remedy: "Find it with df -h and df -i there, also /run. Free some space, then run up again.",
  },
];

/** Recognizes a failure of sudo or the login shell in `stderr`, which must be printable. */
export function loginShellError(name: string, stderr: string): ProviderError | undefined {
  const lines = stderr.split("\n").map((line) => line.trim());
  for (const { words, reason, what, remedy } of FAULTS) {
    const line = lines.find((one) => words.test(one));
    if (line !== undefined) return new ProviderError(reason, `${name}: ${what}: ${line}`, remedy);
  }
  return undefined;
}
