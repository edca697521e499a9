/** Checks and compares the configuration of the provider. Pure. */
import { z } from "zod";
import { ROLES_WITHOUT_CLUSTER } from "../../contract/names";
import { SECRET_CONFIG_KEYS } from "../../contract/resources/secrets";
import { diffProperties } from "../../base/diff";
import type { PathChanges } from "../../base/diff";
import { localConfigSchema } from "../../base/configSchema";
import { decodeConfigValue, decodeConfig } from "../../base/parseConfig";
import type { CheckedInputs, InputFault } from "../lifecycle/resource";
import { containsUnknown, revealSecrets, markKeysSecret } from "../../base/wire";
import type { WireMap } from "../../base/wire";

/**
 * Checks the configuration, and marks the private key as secret. Hosts that left the site stay as
 * `retired`, because the provider gets its new configuration before it removes their resources. A
 * renamed host replaces its old entry.
 */
export function checkProviderConfig(news: WireMap, olds: WireMap | undefined): CheckedInputs {
  if (news["cluster"] === ROLES_WITHOUT_CLUSTER) return checkWithoutCluster(news, olds);
  const inputs = markKeysSecret(news, SECRET_CONFIG_KEYS);
  if (containsUnknown(inputs)) return { inputs, faults: [] };
  const parsed = localConfigSchema.safeParse(decodeConfig(revealSecrets(inputs)));
  if (!parsed.success) {
    const faults = parsed.error.issues.map((issue): InputFault => {
      return { property: issue.path.map(String).join("."), reason: issue.message };
    });
    return { inputs, faults };
  }
  const before = olds === undefined ? undefined : hostsOf(olds);
  const hosts = hostsOf(inputs);
  if (before === undefined || hosts === undefined) return { inputs, faults: [] };
  const renamed = new Set(Object.values(parsed.data.hosts).map((host) => host.renamedFrom));
  const known = Object.entries(before).filter(([name]) => !renamed.has(name));
  const retired = known.map(([name, host]) => [name, { ...host, retired: true }] as const);
  inputs["hosts"] = JSON.stringify({ ...Object.fromEntries(retired), ...hosts });
  return { inputs, faults: [] };
}

/**
 * VMs may have roles without `cluster`, unless the stack has a cluster: the engine would remove it,
 * and that stops k0s on all members. The marker is not stored, so it causes no diff.
 */
function checkWithoutCluster(news: WireMap, olds: WireMap | undefined): CheckedInputs {
  const rest = Object.fromEntries(Object.entries(news).filter(([key]) => key !== "cluster"));
  const { inputs, faults } = checkProviderConfig(rest, olds);
  const before = z
    .object({ name: z.string() })
    .safeParse(decodeConfigValue(olds?.["cluster"] ?? null)).data;
  if (before === undefined) return { inputs, faults };
  const reason =
    "is missing in the site file, but VMs have a role and the stack has the cluster " +
    `${before.name}, which would be removed. Restore cluster; to remove the cluster, remove the ` +
    "roles too, with their labels and taints";
  return { inputs, faults: [...faults, { property: "cluster", reason }] };
}

const hostsSchema = z.record(z.string(), z.record(z.string(), z.unknown()));

function hostsOf({ hosts }: WireMap): z.infer<typeof hostsSchema> | undefined {
  return hosts === undefined ? undefined : hostsSchema.safeParse(decodeConfigValue(hosts)).data;
}

/** They change no resource. Older states lack the first two, and the last goes after a move. */
const NOT_COMPARED = ["isUserStated", "isPortStated", "movedFrom"];

const compared = (key: string, value: unknown): unknown =>
  NOT_COMPARED.includes(key) ? undefined : value;

/** Compares two configurations. Changes of the connection settings never replace the provider. */
export function diffProviderConfig(olds: WireMap, news: WireMap): PathChanges {
  const structured = (map: WireMap): WireMap => {
    const hosts = hostsOf(map);
    const cluster = decodeConfigValue(map["cluster"] ?? null);
    return {
      ...map,
      ...(hosts && { hosts: JSON.stringify(hosts, compared) }),
      ...(typeof map["cluster"] === "string" && { cluster: JSON.stringify(cluster, compared) }),
    };
  };
  return diffProperties(structured(olds), structured(news), true);
}
