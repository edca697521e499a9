/** The questions of init. A flag can answer each of them. */
import { fingerprint, keyBlob } from "../../clients/ssh/hostKey";
import { CliError, EXIT } from "../errors";
import { agrees, answerTo } from "../question";

export async function askStateVersion(host: string): Promise<string | undefined> {
  const question = `What is system.stateVersion in the configuration of ${host}? `;
  return /\d\d\.\d\d/.exec(await answerTo(question, "Pass --state-version."))?.[0];
}

/** `trusted`: fingerprints. `--yes` is no answer to this question. */
export function keyConfirmation(trusted: readonly string[]) {
  const accepted = new Set(trusted);
  return async (destination: string, hostKey: string): Promise<void> => {
    const shown = fingerprint(keyBlob(hostKey));
    if (accepted.has(shown)) return;
    const type = /ed25519|ecdsa|rsa/.exec(hostKey)?.[0] ?? "";
    const what = `${destination}: known_hosts lacks its host key ${shown}`;
    const file = `/etc/ssh/ssh_host_${type}_key.pub`;
    const compare = `Compare it on the host's console: ssh-keygen -lf ${file}`;
    const remedy = `${compare}\n  If it is the same, pass: --host-key ${shown}`;
    const isTrusted =
      process.stdin.isTTY && (await agrees(`${what}\n${compare}\nIs it the same?`, remedy, false));
    if (!isTrusted) throw new CliError(what, EXIT.usage, remedy);
    accepted.add(shown);
  };
}
