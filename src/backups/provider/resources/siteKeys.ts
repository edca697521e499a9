/**
 * The keys of the repository's backup. It has exactly two: the owner's passphrase, and the state's
 * key, which is derived from it. Pulumi carries the state over a change of the passphrase, so the
 * state's key then lets the provider replace both, without the old passphrase.
 */
import { createHmac } from "node:crypto";
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { readStackPassphrase } from "../../../base/passphrase";
import { printableShellWord } from "../../../base/shell";
import { RESTIC_EXIT } from "../../clients/restic";
import type { Restic } from "../../clients/restic";
import { ownCommand, pulumiCommand } from "../../../contract/commands";
import type { Inputs } from "../../contract/resources/siteBackup";
import { SITE_PASSPHRASE_SECRET } from "../../contract/siteBackup";
import { bucketError } from "./bucket";

export const SITE_STEP_LIMIT = { timeoutMs: 240_000 };

/** restic for the repository, with this password. */
export type SiteOpener = (password: string) => Restic;

const keyList = z.array(z.object({ id: z.string(), current: z.boolean() }));

/** Undefined if this run knows none, or only one that the members have too. */
export function findOwnerPassphrase(wanted: Inputs): string | undefined {
  const { hasStackPassphrase = false, passphrase = "", password } = wanted;
  const found = hasStackPassphrase ? readStackPassphrase(process.env) : passphrase;
  return found === "" || found === password ? undefined : found;
}

export function noPassphraseError({ hasStackPassphrase = false }: Inputs): ProviderError {
  const remedy = hasStackPassphrase
    ? "Export the stack's passphrase as PULUMI_CONFIG_PASSPHRASE. If it is empty, or the " +
      "password of the other backups, change it: " +
      pulumiCommand("stack change-secrets-provider", "passphrase")
    : "Make a long random one, keep it in your password manager, and enter it here: " +
      pulumiCommand("config set", `--secret ${SITE_PASSPHRASE_SECRET}`);
  return new ProviderError(
    "input",
    "this run has no passphrase for it",
    `${remedy}\n  Then run: ${ownCommand("up")}`,
  );
}

/** It does not depend on the state, so that a new state needs no new key. */
export const deriveStateKey = (passphrase: string): string =>
  createHmac("sha256", passphrase).update("pulumi-microvm site backup 1").digest("hex");

/** The first of the passwords that opens the repository. Undefined if it does not exist. */
export async function openSiteRepository(
  open: SiteOpener,
  passwords: readonly string[],
): Promise<Restic | undefined> {
  let repository = "";
  for (const password of passwords) {
    const restic = open(password);
    const found = await restic.probe();
    repository = restic.repository;
    if (found.state === "open") return restic;
    if (found.state === "missing") return undefined;
    if (found.state !== "wrong password") throw bucketError(repository, found.cause);
  }
  if (passwords.length === 0) return undefined;
  throw new ProviderError(
    "input",
    `the passphrase does not open ${repository}`,
    "With the keys of the bucket in your environment, enter the earlier passphrase, and then the " +
      `present one:\n    restic -r ${printableShellWord(repository)} key add\n` +
      `  Or delete that repository in the bucket. Then run: ${ownCommand("up")}`,
  );
}

/** Lets the password open the repository, and returns the IDs of its key and of all keys. */
async function ensureKey(opened: Restic, open: SiteOpener, password: string) {
  const restic = open(password);
  const listKeys = () => restic.run(["key", "list", "--json", "--no-lock"], SITE_STEP_LIMIT);
  let listed = await listKeys();
  if (listed.code === RESTIC_EXIT.wrongPassword) {
    // From a file, restic would trim the password.
    await opened.require(["key", "add"], { ...SITE_STEP_LIMIT, input: `${password}\n` });
    listed = await listKeys();
  }
  if (listed.code !== 0) throw restic.failure(listed);
  const keys = keyList.parse(JSON.parse(listed.stdout));
  return { own: keys.find(({ current }) => current)?.id, all: keys.map(({ id }) => id) };
}

/** Adds the two keys if they are missing, and returns the IDs of all others. */
export async function ensureSiteKeys(
  opened: Restic,
  open: SiteOpener,
  passphrase: string,
): Promise<string[]> {
  const ofOwner = await ensureKey(opened, open, passphrase);
  const ofState = await ensureKey(opened, open, deriveStateKey(passphrase));
  return ofState.all.filter((id) => id !== ofOwner.own && id !== ofState.own);
}

/** Removes the key of the members' password, or of an earlier passphrase. */
export async function removeSiteKeys(restic: Restic, ids: readonly string[]): Promise<void> {
  for (const [index, id] of ids.entries()) {
    const ended = await restic.run(["key", "remove", id], SITE_STEP_LIMIT);
    if (ended.code === 0) continue;
    const files = ids.slice(index).map((one) => `keys/${one}*`);
    throw new ProviderError(
      "operation",
      restic.failure(ended).what,
      `If the bucket is append-only, delete ${files.join(" and ")} of that repository on its ` +
        `server. Then run: ${ownCommand("up")}`,
    );
  }
}
