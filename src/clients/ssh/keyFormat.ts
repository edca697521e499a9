/** The binary form of keys and certificates (RFC 4251, OpenSSH's PROTOCOL.certkeys). Pure. */
import type { JsonWebKey } from "node:crypto";
import { MAGIC, encodeSshStrings, uint32 } from "../../contract/guestKey";

export { encodeSshStrings, uint32 };

/** Reads the fields of SSH's binary format. Throws a RangeError at the end of the bytes. */
export class SshWireReader {
  constructor(private rest: Buffer) {}

  take(length: number): Buffer {
    if (length > this.rest.length) throw new RangeError("the data is incomplete");
    const taken = this.rest.subarray(0, length);
    this.rest = this.rest.subarray(length);
    return taken;
  }

  uint32(): number {
    return this.take(4).readUInt32BE();
  }

  string(): Buffer {
    return this.take(this.uint32());
  }
}

/** A public key, or a certificate. */
export interface SshPubKey {
  type: string;
  blob: Buffer;
  /** Only for a certificate: the key that it certifies, and its end in ms since the epoch. */
  certifies?: { key: SshPubKey; until: number };
}

/** How many fields the public key of a type has. Other types have one. */
const FIELDS = new Map([
  ["ssh-rsa", 2],
  ["ssh-dss", 4],
  ["ecdsa-sha2-nistp256", 2],
  ["ecdsa-sha2-nistp384", 2],
  ["ecdsa-sha2-nistp521", 2],
  ["sk-ssh-ed25519@openssh.com", 2],
  ["sk-ecdsa-sha2-nistp256@openssh.com", 3],
]);

/** The type of a certificate's key. Others stay as they are. */
function withoutCertificate(name: string): string {
  return name.replace("-cert-v01@openssh.com", isFidoKeyType(name) ? "@openssh.com" : "");
}

export const isFidoKeyType = (type: string): boolean => type.startsWith("sk-");

/** Parses the bytes of a public key or a certificate. Undefined if they are damaged. */
export function parseSshKeyBlob(blob: Buffer): SshPubKey | undefined {
  return unlessCut(() => {
    const reader = new SshWireReader(blob);
    const type = reader.string().toString();
    const plain = withoutCertificate(type);
    const length = FIELDS.get(plain) ?? 1;
    if (plain !== type) reader.string(); // The nonce.
    const fields = Array.from({ length }, () => reader.string());
    if (plain === type) return { type, blob };
    reader.take(12); // The serial number and the kind.
    reader.string(); // The name.
    reader.string(); // The principals.
    const until = Number(reader.take(16).readBigUInt64BE(8)) * 1000;
    const key = { type: plain, blob: encodeSshStrings(plain, ...fields) };
    return { type, blob, certifies: { key, until } };
  });
}

const PRIVATE_KEY = /-----BEGIN OPENSSH PRIVATE KEY-----([^-]+)-----END/;

export function parsePublicKeyLine(text: string): SshPubKey | undefined {
  return parseSshKeyBlob(Buffer.from(text.trim().split(/\s+/)[1] ?? "", "base64"));
}

/** What a private key in OpenSSH's format shows without its passphrase. */
export function openSshKeyIn(
  text: string,
): { publicKey: SshPubKey | undefined; isEncrypted: boolean } | undefined {
  return unlessCut(() => {
    const reader = new SshWireReader(Buffer.from(PRIVATE_KEY.exec(text)?.[1] ?? "", "base64"));
    reader.take(MAGIC.length);
    const cipher = reader.string();
    reader.string(); // The key derivation function.
    reader.string(); // Its options.
    reader.uint32(); // The number of keys.
    const blob = reader.string();
    reader.string(); // The private keys. This fails if the file is truncated.
    return { publicKey: parseSshKeyBlob(blob), isEncrypted: cipher.toString() !== "none" };
  });
}

/** The public key for the numbers of a key in a PEM file. */
export function jwkToSshKeyBlob({ kty, crv = "", e, n, x, y }: JsonWebKey): Buffer {
  const bytes = (text = ""): Buffer => Buffer.from(text, "base64url");
  const positive = (digits: Buffer): Buffer =>
    Buffer.concat([Buffer.alloc((digits[0] ?? 0) >> 7), digits]);
  if (kty === "RSA") return encodeSshStrings("ssh-rsa", positive(bytes(e)), positive(bytes(n)));
  if (kty === "OKP") return encodeSshStrings("ssh-ed25519", bytes(x));
  const curve = crv.replace("P-", "nistp");
  const point = Buffer.concat([Buffer.from([4]), bytes(x), bytes(y)]);
  return encodeSshStrings(`ecdsa-sha2-${curve}`, curve, point);
}

export const pubKeyLine = ({ type, blob }: SshPubKey): string =>
  `${type} ${blob.toString("base64")}\n`;

function unlessCut<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
