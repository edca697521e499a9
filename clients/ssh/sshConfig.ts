/** Configuration files for OpenSSH with the same pinned keys as our connections. */
import { join } from "node:path";
import type { ProviderConfig } from "../../base/configSchema";
import type { SshHop } from "../../contract/resources/config";
import { SECRET } from "./authentication";
import type { Identity } from "./authentication";
import { lineOf } from "./keyFormat";
import { chainOf, logins, refusals } from "./routes";
import { NO_KEYS } from "./userConfig";

/** How to reach a host, and with which keys. */
export interface SshTarget {
  hop: SshHop;
  config: ProviderConfig;
}

/**
 * Files by name, for a directory that only this user can enter. `config` requires the pinned keys
 * of the host and its jump hosts. `known_hosts` has the pins. `identity` exists if the
 * configuration has a private key. A hop to which this process has logged in gets the route and
 * the one key of that login, so connect first: the user's configuration applies only then. Other
 * hops get the site's settings and keys.
 */
export function sshFiles(directory: string, { hop, config }: SshTarget): Map<string, string> {
  const hops = chainOf(hop);
  const pins = hops.map(({ hostKey }, index) => `${alias(index)} ${hostKey}\n`);
  const files = new Map([["known_hosts", pins.join("")]]);
  const identities = [...config.identityFiles];
  if (config.privateKey !== undefined) {
    files.set("identity", `${config.privateKey.trim()}\n`);
    identities.unshift(join(directory, "identity"));
  }
  const common = [
    "BatchMode yes",
    "StrictHostKeyChecking yes",
    `UserKnownHostsFile "${literal(join(directory, "known_hosts"))}"`,
    "GlobalKnownHostsFile /dev/null",
    "UpdateHostKeys no",
    "ControlPath none",
    "ServerAliveInterval 5",
  ];
  const anyKey = (keys = NO_KEYS): string[] => [
    ...[...identities, ...(keys.areDefaults ? [] : keys.identityFiles)].map(
      (file) => `IdentityFile "${literal(file)}"`,
    ),
    ...(config.agent ? [] : ["IdentityAgent none", "IdentitiesOnly yes"]),
  ];
  const routes = hops.map((one) => logins.get(one)?.route ?? refusals.get(one));
  const stanzas = hops.map((one, index) => {
    const login = logins.get(one);
    const route = routes[index];
    const { address, port, user } = route ?? one;
    const proxy = route?.proxy;
    const add = (suffix: string, text: string): string => {
      files.set(`${alias(index)}${suffix}`, text);
      return join(directory, `${alias(index)}${suffix}`);
    };
    return [
      `Host ${alias(index)}`,
      `HostName ${literal(address)}`,
      `HostKeyAlias ${alias(index)}`,
      `Port ${port}`,
      `User ${user}`,
      ...common,
      // A proxy has a login of its own.
      `ConnectTimeout ${routes.at(-1)?.proxy === undefined ? 10 : 30}`,
      ...(login === undefined ? anyKey(route?.keys) : onlyKey(login.identity, directory, add)),
      ...(proxy === undefined ? [] : [`ProxyCommand ${literal(proxy.command)}`]),
      ...(one.jump === undefined ? [] : [`ProxyJump ${alias(index + 1)}`]),
    ].join("\n  ");
  });
  return files.set("config", `${stanzas.join("\n\n")}\n`);
}

/** sshd accepts only a few attempts. `add` adds a file, and returns its path. */
function onlyKey(
  { key, holder }: Identity,
  directory: string,
  add: (suffix: string, text: string) => string,
): string[] {
  const plain = key.certifies?.key ?? key;
  const own = (file: string): string => (file === SECRET ? join(directory, "identity") : file);
  const file = "file" in holder ? own(holder.file) : add(".pub", lineOf(plain));
  return [
    `IdentityFile "${literal(file)}"`,
    ...(plain === key ? [] : [`CertificateFile "${literal(add(".cert", lineOf(key)))}"`]),
    `IdentityAgent ${"agent" in holder ? `"${literal(holder.agent)}"` : "none"}`,
    "IdentitiesOnly yes",
  ];
}

/** The name of a hop in the OpenSSH configuration. 0 is the host itself. */
export function alias(index: number): string {
  return index === 0 ? "pulumi-microvm-host" : `pulumi-microvm-jump${index}`;
}

/** Escapes `%`, which starts a token in OpenSSH's configuration. */
function literal(file: string): string {
  return file.replaceAll("%", "%%");
}
