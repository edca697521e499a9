/** Reads the files of keys and certificates. */
import { createPrivateKey } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { errorText } from "../../base/errors";
import { nodeErrorCode, unlessThrown } from "../../contract/errors";
import { jwkToSshKeyBlob, openSshKeyIn, parseSshKeyBlob, parsePublicKeyLine } from "./keyFormat";
import type { SshPubKey } from "./keyFormat";

export interface SshKeyFile {
  /** The path, or `privateKey` for the secret key of the stack. */
  name: string;
  publicKey?: SshPubKey | undefined;
  /** The private key, if OpenSSH needs a copy: it has no file, or OpenSSH would ignore its file. */
  text?: string | undefined;
  /** Why it cannot sign. The agent may have its key. */
  problem?: string;
  /** No agent would help: it is not a key, or it cannot be read. */
  isBroken?: boolean;
}

export const KEY_ABSENT = "does not exist";

/** Removes carriage returns and adds a last line break, as OpenSSH requires. */
export const cleanKeyText = (text: string): string => `${text.trim().replaceAll("\r", "")}\n`;

/** Reads a key and its public part. A missing or unusable file gives a `problem`, not an error. */
export function readKeyFile(name: string): SshKeyFile {
  let file: SshKeyFile;
  try {
    const text = readFileSync(name, "utf8");
    file = parseKeyFile(name, text);
    if ((statSync(name).mode & 0o077) === 0 && text === file.text) file.text = undefined;
  } catch (error) {
    const isMissing = nodeErrorCode(error) === "ENOENT";
    if (!isMissing) return { name, problem: `cannot be read: ${errorText(error)}`, isBroken: true };
    file = { name, problem: KEY_ABSENT };
  }
  return { ...file, publicKey: file.publicKey ?? readPublicKey(`${name}.pub`) };
}

/** Parses a private key in OpenSSH's format or in PEM. `problem` says why it cannot sign. */
export function parseKeyFile(name: string, text: string): SshKeyFile {
  const shared = parsePublicKeyLine(text);
  if (shared !== undefined) {
    const problem = "is a public key: add its private key to the agent with ssh-add";
    return { name, publicKey: shared, problem };
  }
  const { publicKey, isEncrypted } = openSshKeyIn(text) ?? pemKeyIn(text);
  const problem = "has a passphrase: add it to the agent with ssh-add";
  if (isEncrypted) return { name, publicKey, problem };
  if (publicKey !== undefined) return { name, publicKey, text: cleanKeyText(text) };
  return { name, problem: "is not a usable private key", isBroken: true };
}

function pemKeyIn(text: string): { publicKey?: SshPubKey | undefined; isEncrypted: boolean } {
  if (/BEGIN ENCRYPTED|^Proc-Type: 4,ENCRYPTED/m.test(text)) return { isEncrypted: true };
  try {
    const numbers = createPrivateKey(cleanKeyText(text)).export({ format: "jwk" });
    return { publicKey: parseSshKeyBlob(jwkToSshKeyBlob(numbers)), isEncrypted: false };
  } catch {
    // The parser's message may quote the key.
    return { isEncrypted: false };
  }
}

/** Reads a public key or a certificate. Undefined if the file has neither. */
export function readPublicKey(file: string): SshPubKey | undefined {
  return unlessThrown(() => parsePublicKeyLine(readFileSync(file, "utf8")));
}
