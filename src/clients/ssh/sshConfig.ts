/** Configuration files that make OpenSSH accept only the pinned keys. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ProviderConfig } from "../../base/configSchema";
import type { SshHop } from "../../contract/resources/config";
import type { LoginKey } from "./authentication";
import { cleanKeyText } from "./keyFiles";
import { pubKeyLine } from "./keyFormat";
import { sshHopChain, lastSshLogins, refusedSshRoutes } from "./routes";
import type { Route } from "./routes";
import { NO_KEYS } from "./userConfig";

/** How to reach a host, and with which keys. */
export interface SshTarget {
  hop: SshHop;
  config: ProviderConfig;
}

interface Way {
  hostKey: string;
  route: Omit<Route, "keys" | "notes">;
  timeoutMs: number;
}

/**
 * Files by name, for a directory that only this user can enter. `config` requires the pinned keys
 * of the host and its jump hosts. `known_hosts` has the pins. The names of private keys begin with
 * `identity`. A hop to which this process has logged in gets the route and the key of that login,
 * so connect first: the user's configuration applies only then. Other hops get the site's settings
 * and keys.
 */
export function sshConfigFiles(directory: string, { hop, config }: SshTarget): Map<string, string> {
  const files = new Files(directory);
  const hops = sshHopChain(hop);
  const routes = hops.map((one) => lastSshLogins.get(one)?.route ?? refusedSshRoutes.get(one));
  // A proxy has a login of its own.
  const timeoutMs = routes.at(-1)?.proxy === undefined ? 10_000 : 30_000;
  for (const [index, one] of hops.entries()) {
    const login = lastSshLogins.get(one);
    const route = routes[index];
    files.addHost(index, { hostKey: one.hostKey, route: route ?? one, timeoutMs }, [
      ...(login === undefined ? files.anyKey(config, route?.keys) : files.only(login.identities)),
      ...(one.jump === undefined ? [] : [`ProxyJump ${sshHostAlias(index + 1)}`]),
    ]);
  }
  return files.texts;
}

/** The same files for one hop, which is offered exactly these keys. */
export function masterFiles(directory: string, way: Way, offer: LoginKey[]): Map<string, string> {
  const files = new Files(directory);
  files.addHost(0, way, files.only(offer));
  return files.texts;
}

export function writeSshFiles(directory: string, files: Map<string, string>): void {
  for (const [name, text] of files) writeFileSync(join(directory, name), text, { mode: 0o600 });
}

/** The name of a hop in the OpenSSH configuration. 0 is the host itself. */
export function sshHostAlias(index: number): string {
  return index === 0 ? "pulumi-microvm-host" : `pulumi-microvm-jump${index}`;
}

class Files {
  readonly texts = new Map<string, string>();

  constructor(private readonly directory: string) {}

  addHost(index: number, { hostKey, route, timeoutMs }: Way, more: string[]): void {
    const [type = ""] = hostKey.split(" ");
    const pins = `${this.texts.get("known_hosts") ?? ""}${sshHostAlias(index)} ${hostKey}\n`;
    const lines = [
      `Host ${sshHostAlias(index)}`,
      `HostName ${literal(route.address)}`,
      `HostKeyAlias ${sshHostAlias(index)}`,
      `HostKeyAlgorithms ${type === "ssh-rsa" ? "rsa-sha2-512,rsa-sha2-256" : type}`,
      `Port ${route.port}`,
      `User ${route.user}`,
      "BatchMode yes",
      "StrictHostKeyChecking yes",
      `UserKnownHostsFile ${this.add("known_hosts", pins)}`,
      "GlobalKnownHostsFile /dev/null",
      "UpdateHostKeys no",
      "ControlPath none",
      "ServerAliveInterval 5",
      `ConnectTimeout ${timeoutMs / 1000}`,
      ...(route.options ?? []),
      ...(route.proxy === undefined ? [] : [`ProxyCommand ${literal(route.proxy.command)}`]),
      ...(route.proxy?.passesDescriptor === true ? ["ProxyUseFdpass yes"] : []),
      ...more,
    ];
    const before = this.texts.get("config");
    this.add("config", `${before === undefined ? "" : `${before}\n`}${lines.join("\n  ")}\n`);
  }

  anyKey({ privateKey, identityFiles, agent }: ProviderConfig, keys = NO_KEYS): string[] {
    const secret = privateKey === undefined ? [] : [this.add("identity", cleanKeyText(privateKey))];
    const named = [...identityFiles, ...(keys.areDefaults ? [] : keys.identityFiles)];
    return [
      ...[...secret, ...named.map(quoted)].map((file) => `IdentityFile ${file}`),
      ...(agent ? [] : ["IdentityAgent none", "IdentitiesOnly yes"]),
    ];
  }

  /** sshd accepts only a few attempts. */
  only(identities: LoginKey[]): string[] {
    const added = (name: string, text: string): string =>
      this.add(this.texts.has(name) ? `${name}${this.texts.size}` : name, text);
    const paths = identities.flatMap(({ key, certificates, file, text }) => [
      (text && added("identity", text)) ?? (file && quoted(file)) ?? added("key", pubKeyLine(key)),
      ...certificates.map((one) => added("certificate", pubKeyLine(one))),
    ]);
    const socket = identities[0]?.agent?.socket;
    // It turns the default files off. OpenSSH would offer a real CertificateFile before all keys.
    const absent = quoted(join(this.directory, "absent"));
    return [
      ...(paths.length === 0 ? [absent] : paths).map((path) => `IdentityFile ${path}`),
      `CertificateFile ${absent}`,
      `IdentityAgent ${socket === undefined ? "none" : quoted(socket)}`,
      "IdentitiesOnly yes",
    ];
  }

  /** Returns the path, as a value for `config`. */
  private add(name: string, text: string): string {
    this.texts.set(name, text);
    return quoted(join(this.directory, name));
  }
}

/** Escapes `%`, which starts a token in OpenSSH's configuration. */
const literal = (text: string): string => text.replaceAll("%", "%%");
const quoted = (path: string): string => `"${literal(path)}"`;
