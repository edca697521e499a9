/** The public keys that a new login to a host would offer. */
import type { SshHop } from "../../contract/resources/config";
import type { ProviderConfig } from "../../base/configSchema";
import { Keyring, keyAndCerts } from "./authentication";
import { lastSshLogins } from "./routes";
import { NO_KEYS } from "./userConfig";

/** Lists the keys in base64. Call it after a login, which reads the user's settings. */
export async function offeredPublicKeys(
  hop: SshHop,
  config: ProviderConfig,
  signal: AbortSignal,
): Promise<string[]> {
  const last = lastSshLogins.get(hop);
  const all = await new Keyring(config, last?.route.keys ?? NO_KEYS, last?.identities).all(signal);
  return [...new Set(all.flatMap(keyAndCerts).map(({ blob }) => blob.toString("base64")))];
}
