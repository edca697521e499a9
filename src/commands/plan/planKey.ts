/** The key for hashes of secrets, and for the signature of a comment. */
import { scrypt } from "node:crypto";
import { readStackPassphrase } from "../../base/passphrase";
import { sha256 } from "../../base/hash";
import { failUsage } from "../terminal/errors";

const SALT = "pulumi-microvm plan key 1";
/**
 * The derivation is slow. A comment can be public, and must not make it easier to guess the
 * passphrase than the state does.
 */
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };
const MIN_KEY_LENGTH = 32;

/**
 * PULUMI_MICROVM_PLAN_KEY, or else the passphrase of the stack. Undefined if there is neither, for
 * example with another secrets provider. Secret values are not compared then. A wrong setting
 * throws at once; the slow derivation runs beside the preview.
 */
export function derivePlanSigningKey(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const { PULUMI_MICROVM_PLAN_KEY: key = "" } = env;
  if (key !== "") return Promise.resolve(ofKey(key));
  const source = readStackPassphrase(env);
  if (source === "") return Promise.resolve(undefined);
  return new Promise((resolve, reject) => {
    scrypt(source, SALT, 32, COST, (error, bytes) =>
      error ? reject(error) : resolve(bytes.toString("hex")),
    );
  });
}

/** Random, so it needs no slow derivation. */
function ofKey(key: string): string {
  if (key.length >= MIN_KEY_LENGTH) return sha256(`${SALT}\n${key}`);
  return failUsage(
    `PULUMI_MICROVM_PLAN_KEY has fewer than ${MIN_KEY_LENGTH} characters`,
    "Make a random one: openssl rand -hex 32",
  );
}
