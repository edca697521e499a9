/** The public keys that a new login to a host would offer. */
import type { SshHop } from "../../contract/resources/config";
import type { ProviderConfig } from "../../base/configSchema";
import { Keyring } from "./authentication";
import { logins } from "./routes";
import { NO_KEYS } from "./userConfig";

/** In base64, as in authorized_keys. Call it after a login, which reads the user's settings. */
export async function ownKeys(
  hop: SshHop,
  config: ProviderConfig,
  signal: AbortSignal,
): Promise<string[]> {
  const last = logins.get(hop);
  const keyring = new Keyring(config, last?.route.keys ?? NO_KEYS, last?.identity);
  const keys: string[] = [];
  for (let one = await keyring.next(signal); one; one = await keyring.next(signal)) {
    keys.push(one.key.blob.toString("base64"));
  }
  return keys;
}
