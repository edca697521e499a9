/** ProxyJump and ProxyCommand of the user's configuration. Both become a command of the shell. */
import { shellQuoted } from "../../base/shell";
import type { SshHop } from "../../contract/resources/config";
import { sshDestinationArgs, sshConfigArgs, readUserSshSettings } from "./userConfig";
import type { SshAddress, Settings } from "./userConfig";

export interface SshProxy {
  /** As the user wrote it, for errors. */
  setting: string;
  command: string;
  /** ProxyUseFdpass. */
  passesDescriptor?: boolean;
}

const MAX_JUMPS = 8;
/** Nobody can answer a question, and an unknown key is never accepted. */
const STRICT = ["BatchMode=yes", "StrictHostKeyChecking=yes", "ControlMaster=no", "LogLevel=ERROR"];

/** Makes the proxy command, or rejects if the settings are unusable. `pins`: the site's hosts. */
export async function proxyOf(settings: Settings, pins: SshHop[]): Promise<SshProxy | undefined> {
  const { proxyJump, proxyCommand, passesDescriptor } = settings;
  if (proxyJump !== undefined) {
    const command = await jumpCommand(proxyJump.split(","), settings, pins, MAX_JUMPS);
    return { setting: `ProxyJump ${proxyJump}`, command };
  }
  if (proxyCommand === undefined) return undefined;
  return { setting: "ProxyCommand", command: proxyCommand, passesDescriptor };
}

/** `ssh -J` would not pass our options on to the earlier jump hosts, so each gets a command. */
async function jumpCommand(
  jumps: string[],
  to: Settings,
  pins: SshHop[],
  left: number,
): Promise<string> {
  const jump = parseJump(jumps.at(-1) ?? "");
  if (left === 0) throw new Error(`ProxyJump leads in a circle through ${jump.host}`);
  const settings = await readUserSshSettings(jump);
  if (settings === undefined) throw new Error("ProxyJump requires the program ssh");
  const before = jumps.length > 1 ? jumps.slice(0, -1) : settings.proxyJump?.split(",");
  const options = [...STRICT, ...pinOptions(jump, settings, pins)];
  if (before !== undefined) {
    const command = await jumpCommand(before, settings, pins, left - 1);
    options.push(`ProxyCommand=${command.replaceAll("%", "%%")}`);
  }
  const words = [
    ...sshConfigArgs(),
    ...options.flatMap((option) => ["-o", option]),
    "-W",
    `[${to.hostName}]:${to.port}`,
    ...sshDestinationArgs(jump),
  ];
  return ["ssh", ...words.map(shellQuoted)].join(" ");
}

/** A jump host that is also a host of the site must show the pinned key. */
function pinOptions({ host }: SshAddress, { hostName, port }: Settings, pins: SshHop[]): string[] {
  const pin = pins.find(
    (one) =>
      ([host, hostName].includes(one.address) && one.port === port) ||
      (one.address === host && host !== hostName && one.port === 22),
  );
  if (pin === undefined) return [];
  return [
    "HostKeyAlias=pinned",
    `KnownHostsCommand=/usr/bin/env echo pinned ${pin.hostKey}`,
    "UserKnownHostsFile=/dev/null",
    "GlobalKnownHostsFile=/dev/null",
    "UpdateHostKeys=no",
    "ControlPath=none",
  ];
}

/** `[ssh://][USER@]HOST[:PORT]` */
function parseJump(text: string): SshAddress {
  const [, user, bracketed, plain, port] =
    /^(?:ssh:\/\/)?(?:(.+)@)?(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined) throw new Error(`ProxyJump ${text} is not [USER@]HOST[:PORT]`);
  return { host, user, port: port === undefined ? undefined : Number(port) };
}
