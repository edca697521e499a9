/**
 * A secrets provider for the stacks of tests. With a passphrase, each run of Pulumi would spend
 * over a second on deriving its key.
 */
import { stopProcess } from "../machines/state";
import { ensureServer } from "./server";

const NAME = "key service";
const PORT = 18_200;
const URL = `http://127.0.0.1:${PORT}`;

/** The option of `pulumi stack init` that selects it. */
export const WITHOUT_PASSPHRASE = "--secrets-provider=hashivault://lab";
/** How Pulumi finds it. */
export const KEY_SERVICE_SETTINGS = { VAULT_SERVER_URL: URL, VAULT_SERVER_TOKEN: "lab" };

export const ensureKeyService = (): Promise<void> =>
  ensureServer(NAME, ["vault.mjs", String(PORT)], URL);

export const stopKeyService = (): Promise<void> => stopProcess(NAME, 5);
