/** Parses the provider's configuration, as the engine passes it and a state records it. Pure. */
import { parseJson } from "../contract/json";
import { localConfigSchema } from "./configSchema";
import type { ProviderConfig } from "./configSchema";
import { ProviderError } from "./errors";
import { SecretValue, revealSecrets } from "./wire";
import type { WireValue, WireMap } from "./wire";

/** The engine passes structured configuration as JSON text. */
export function decodeConfigValue(value: WireValue): unknown {
  if (value instanceof SecretValue) return decodeConfigValue(value.value);
  if (typeof value !== "string" || !/^[[{]|^(true|false)$/.test(value)) return value;
  return parseJson(value) ?? value;
}

export function decodeConfig(inputs: WireMap): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(inputs)
      .filter(([key]) => key !== "version" && key !== "__internal")
      .map(([key, value]) => [key, decodeConfigValue(value)]),
  );
}

export function parseProviderConfig(inputs: WireMap): ProviderConfig {
  const parsed = localConfigSchema.safeParse(decodeConfig(revealSecrets(inputs)));
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`);
  throw new ProviderError("input", `the provider's configuration: ${faults.join("; ")}`);
}
