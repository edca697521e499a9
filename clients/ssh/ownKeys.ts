/** The public keys that a new login to a host would offer. */
import type { SshHop } from "../../contract/resources/config";
import type { ProviderConfig } from "../../base/configSchema";
import { Keyring, keysOf } from "./authentication";
import { logins } from "./routes";
import { NO_KEYS } from "./userConfig";

/** Lists the keys in base64. Call it after a login, which reads the user's settings. */
export async function ownKeys(
  hop: SshHop,
  config: ProviderConfig,
  signal: AbortSignal,
): Promise<string[]> {
  const last = logins.get(hop);
  const all = await new Keyring(config, last?.route.keys ?? NO_KEYS, last?.identities).all(signal);
  return [...new Set(all.flatMap(keysOf).map(({ blob }) => blob.toString("base64")))];
}
