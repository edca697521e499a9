/**
 * A secrets provider for the stacks of tests. With a passphrase, each run of Pulumi would spend
 * over a second on deriving its key.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { waitFor } from "../../support/progress";
import { freePorts } from "../machines/freePorts";
import { labSource } from "../paths";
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

/**
 * Starts a service outside of a lab, and returns its settings. `started` gets its process, which
 * the caller must end.
 */
export async function startOwnKeyService(
  started: (pid: number) => unknown,
): Promise<Record<string, string>> {
  const port = (await freePorts(1)).join();
  const script = join(labSource, "standIns", "vault.mjs");
  const child = spawn(process.execPath, [script, port], { stdio: "ignore" });
  child.unref();
  if (child.pid !== undefined) started(child.pid);
  const url = `http://127.0.0.1:${port}`;
  await waitFor(`the ${NAME}`, 60, () => fetch(url).then(() => undefined, String));
  return { ...KEY_SERVICE_SETTINGS, VAULT_SERVER_URL: url };
}
