/** Reads the files of keys and certificates, and signs with a private key. */
import { createPrivateKey, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { isNativeError } from "node:util/types";
import { utils } from "ssh2";
import type { ParsedKey } from "ssh2";
import { messageOf } from "../../base/errors";
import type { SignRequest } from "./agent";
import { isSecurityKey, parseBlob, publicKeyIn, strings } from "./keyFormat";
import type { PublicKey } from "./keyFormat";

export interface KeyFile {
  /** The path, or `privateKey` for the secret key of the stack. */
  name: string;
  publicKey?: PublicKey | undefined;
  privateKey?: ParsedKey;
  /** Why it cannot sign. The agent may have its key. */
  problem?: string;
  /** No agent would help: it is not a key, or it cannot be read. */
  isBroken?: boolean;
}

export const MISSING = "does not exist";

export function readKeyFile(name: string): KeyFile {
  let file: KeyFile;
  try {
    file = parseKeyFile(name, readFileSync(name, "utf8"));
  } catch (error) {
    const isMissing = isNativeError(error) && "code" in error && error.code === "ENOENT";
    if (!isMissing) return { name, problem: `cannot be read: ${messageOf(error)}`, isBroken: true };
    file = { name, problem: MISSING };
  }
  return { ...file, publicKey: file.publicKey ?? readPublicKey(`${name}.pub`) };
}

export function parseKeyFile(name: string, text: string): KeyFile {
  const parsed = utils.parseKey(withoutPkcs8(text));
  // For a file without keys, ssh2 returns nothing.
  const key = parsed instanceof Error ? undefined : [parsed].find(Boolean);
  const publicKey = key === undefined ? publicKeyIn(text) : parseBlob(key.getPublicSSH());
  if (key?.isPrivateKey() === true) return { name, publicKey, privateKey: key };
  const forAgent = (problem: string): KeyFile => ({ name, publicKey, problem });
  if (publicKey !== undefined && !text.includes("PRIVATE KEY-----")) {
    return forAgent("is a public key: add its private key to the agent with ssh-add");
  }
  if (publicKey !== undefined && isSecurityKey(publicKey.type)) {
    return forAgent("is a FIDO key, which works only through the agent: add it with ssh-add");
  }
  const isEncrypted = parsed instanceof Error && /^Encrypted .*no passphrase/.test(parsed.message);
  if (isEncrypted || text.includes("BEGIN ENCRYPTED PRIVATE KEY")) {
    return forAgent("has a passphrase: add it to the agent with ssh-add");
  }
  // The parser's message may quote the key.
  return { name, problem: "is not a usable private key", isBroken: true };
}

/** OpenSSH reads PKCS #8. ssh2 reads only the older PEM formats. */
function withoutPkcs8(text: string): string {
  if (!text.includes("BEGIN PRIVATE KEY")) return text;
  try {
    const key = createPrivateKey(text);
    const type = key.asymmetricKeyType === "rsa" ? "pkcs1" : "sec1";
    return key.export({ type, format: "pem" }).toString();
  } catch {
    return text;
  }
}

/** Undefined if the file has no key or certificate. */
export function readPublicKey(file: string): PublicKey | undefined {
  try {
    return publicKeyIn(readFileSync(file, "utf8"));
  } catch {
    return undefined;
  }
}

const HASHES: Readonly<Record<string, string>> = {
  "ssh-rsa": "sha1",
  "ssh-dss": "sha1",
  "rsa-sha2-256": "sha256",
  "rsa-sha2-512": "sha512",
  "ecdsa-sha2-nistp256": "sha256",
  "ecdsa-sha2-nistp384": "sha384",
  "ecdsa-sha2-nistp521": "sha512",
};

/** The signature, with the name of its algorithm. */
export function signature(key: ParsedKey, { data, algorithm }: SignRequest): Buffer {
  const options = { key: key.getPrivatePEM(), dsaEncoding: "ieee-p1363" } as const;
  const bytes = sign(HASHES[algorithm], data, options);
  if (!algorithm.startsWith("ecdsa-")) return strings(algorithm, bytes);
  const half = bytes.length / 2;
  return strings(algorithm, strings(mpint(bytes.subarray(0, half)), mpint(bytes.subarray(half))));
}

/** A positive number has no leading zeros, except one before a set high bit (RFC 4251). */
function mpint(bytes: Buffer): Buffer {
  const digits = bytes.subarray(bytes.findIndex((byte) => byte !== 0));
  return (digits[0] ?? 0) < 0x80 ? digits : Buffer.concat([Buffer.alloc(1), digits]);
}
