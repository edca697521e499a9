/** The provider's configuration as the provider uses it, and the hosts in it. */
import { homedir } from "node:os";
import type { HostConfig, ProviderConfig } from "../contract/resources/config";
import { providerConfigSchema } from "../contract/resources/config";
import { ProviderError } from "./errors";

export type { HostConfig, ProviderConfig };

/** How the site closes a host: `maintenance: true` or `forget: true`. */
export type ClosedHostReason = "in maintenance" | "forgotten";

/** The configuration on this machine: `~` is the home directory of the current user. */
export const localConfigSchema = providerConfigSchema.transform((parsed): ProviderConfig => ({
  ...parsed,
  identityFiles: parsed.identityFiles.map((file) => file.replace(/^~(?=\/)/, homedir())),
}));

type Names = Readonly<Record<string, Pick<HostConfig, "renamedFrom">>>;

/** The current name of a host, by its current or its former name. */
export function hostNameNow({ hosts }: { hosts: Names }, name: string): string {
  if (Object.hasOwn(hosts, name)) return name;
  return Object.keys(hosts).find((one) => hosts[one]?.renamedFrom === name) ?? name;
}

/** Finds the settings of a host by its current or its former name. Throws if it has none. */
export function requireHostConfig(config: ProviderConfig, oldOrNewName: string): HostConfig {
  const name = hostNameNow(config, oldOrNewName);
  const host = Object.hasOwn(config.hosts, name) ? config.hosts[name] : undefined;
  if (host !== undefined) return host;
  throw new ProviderError(
    "input",
    `${name}: this host is not in the provider's configuration`,
    "Keep a hypervisor in the site until an `up` has removed everything from it.",
  );
}
