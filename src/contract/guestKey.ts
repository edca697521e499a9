/**
 * The SSH host key of a guest as a secret of the stack: an Ed25519 key without a passphrase, in the
 * format of PROTOCOL.key of OpenSSH. ssh-keygen would need a file for it. Pure.
 */
import { createHash, createPrivateKey, createPublicKey } from "node:crypto";
import { ageKeyOf } from "./age";

export const guestKeySecretName = (vm: string): string => `guestKey-${vm}`;

export const KEY_FORMAT = "an Ed25519 private key of OpenSSH without a passphrase";

const TYPE = "ssh-ed25519";
export const MAGIC = "openssh-key-v1\0";
const BEGIN = "-----BEGIN OPENSSH PRIVATE KEY-----";
const END = "-----END OPENSSH PRIVATE KEY-----";
/** PKCS #8 up to the 32 bytes of a private key (RFC 8410). */
const PKCS8 = {
  ed25519: "302e020100300506032b657004220420",
  x25519: "302e020100300506032b656e04220420",
};
/** The fields before the seed have fixed sizes. */
const SEED_AT = 161;
export const SEED_BYTES = 32;

export class GuestHostKey {
  /** Private also at run time, so that no log or JSON of the object shows it. */
  readonly #seed: Buffer;
  readonly #point: Buffer;

  constructor(seed: Buffer) {
    this.#seed = seed;
    this.#point = derivePublicKey("ed25519", seed);
  }

  /** Undefined for any other text, and if the public part does not belong to the private one. */
  static parse(text: string): GuestHostKey | undefined {
    const body = new RegExp(`^${BEGIN}([A-Za-z0-9+/=\\s]+)${END}$`).exec(text.trim())?.[1];
    const bytes = Buffer.from(body ?? "", "base64");
    const seed = bytes.subarray(SEED_AT, SEED_AT + SEED_BYTES);
    if (seed.length < SEED_BYTES) return undefined;
    const key = new GuestHostKey(seed);
    const head = key.head();
    return bytes.subarray(0, head.length).equals(head) ? key : undefined;
  }

  /** `ssh-ed25519 AAAA...` */
  get publicKey(): string {
    return `${TYPE} ${encodeSshStrings(TYPE, this.#point).toString("base64")}`;
  }

  /** As ssh-to-age and sops-nix derive it: Ed25519 and X25519 share the hash of the seed. */
  get recipient(): string {
    const scalar = createHash("sha512").update(this.#seed).digest().subarray(0, SEED_BYTES);
    return ageKeyOf(derivePublicKey("x25519", scalar));
  }

  /** The file of the private key. Secret. */
  privateText(vm: string): string {
    // Two equal numbers show that a passphrase was right. Without one, any number does.
    const check = Buffer.alloc(8);
    const pair = Buffer.concat([this.#seed, this.#point]);
    const part = Buffer.concat([check, encodeSshStrings(TYPE, this.#point, pair, `root@${vm}`)]);
    const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7].slice(0, -part.length & 7));
    const bytes = Buffer.concat([this.head(), encodeSshStrings(Buffer.concat([part, padding]))]);
    return [BEGIN, ...(bytes.toString("base64").match(/.{1,70}/g) ?? []), END, ""].join("\n");
  }

  /** No cipher, no key derivation, one key, and its public part. */
  private head(): Buffer {
    const publicPart = encodeSshStrings(encodeSshStrings(TYPE, this.#point));
    return Buffer.concat([
      Buffer.from(MAGIC),
      encodeSshStrings("none", "none", ""),
      uint32(1),
      publicPart,
    ]);
  }
}

/** The 32 bytes of the public key that belongs to a raw private key. */
export function derivePublicKey(curve: keyof typeof PKCS8, secret: Buffer): Buffer {
  const key = Buffer.concat([Buffer.from(PKCS8[curve], "hex"), secret]);
  const pair = createPrivateKey({ key, format: "der", type: "pkcs8" });
  return createPublicKey(pair).export({ format: "der", type: "spki" }).subarray(-SEED_BYTES);
}

/** Encodes strings in SSH's wire format: each value after its length. */
export function encodeSshStrings(...values: (string | Buffer)[]): Buffer {
  return Buffer.concat(
    values.flatMap((value) => [uint32(Buffer.byteLength(value)), Buffer.from(value)]),
  );
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
