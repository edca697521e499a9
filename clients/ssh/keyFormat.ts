/** The binary form of keys and certificates (RFC 4251, OpenSSH's PROTOCOL.certkeys). Pure. */

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Each value after its length. */
export function strings(...values: (string | Buffer)[]): Buffer {
  return Buffer.concat(
    values.flatMap((value) => [uint32(Buffer.byteLength(value)), Buffer.from(value)]),
  );
}

/** Its methods throw a RangeError at the end of the bytes. */
export class Reader {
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
export interface PublicKey {
  type: string;
  blob: Buffer;
  /** Only for a certificate: the key that it certifies, and its end in ms since the epoch. */
  certifies?: { key: PublicKey; until: number };
}

/** The supported types, and how many fields their public keys have. */
const FIELDS = new Map([
  ["ssh-ed25519", 1],
  ["ssh-rsa", 2],
  ["ssh-dss", 4],
  ["ecdsa-sha2-nistp256", 2],
  ["ecdsa-sha2-nistp384", 2],
  ["ecdsa-sha2-nistp521", 2],
  ["sk-ssh-ed25519@openssh.com", 2],
  ["sk-ecdsa-sha2-nistp256@openssh.com", 3],
]);

/** The type or the algorithm of a certificate's key. Others stay as they are. */
export function withoutCertificate(name: string): string {
  return name.replace("-cert-v01@openssh.com", isSecurityKey(name) ? "@openssh.com" : "");
}

export const isSecurityKey = (type: string): boolean => type.startsWith("sk-");

/** Undefined if it is damaged, or of an unknown type. */
export function parseBlob(blob: Buffer): PublicKey | undefined {
  return unlessCut(() => {
    const reader = new Reader(blob);
    const type = reader.string().toString();
    const plain = withoutCertificate(type);
    const length = FIELDS.get(plain);
    if (length === undefined) return undefined;
    if (plain !== type) reader.string(); // The nonce.
    const fields = Array.from({ length }, () => reader.string());
    if (plain === type) return { type, blob };
    reader.take(12); // The serial number and the kind.
    reader.string(); // The name.
    reader.string(); // The principals.
    const until = Number(reader.take(16).readBigUInt64BE(8)) * 1000;
    const key = { type: plain, blob: strings(plain, ...fields) };
    return { type, blob, certifies: { key, until } };
  });
}

const PRIVATE_KEY = /-----BEGIN OPENSSH PRIVATE KEY-----([^-]+)-----END/;
const MAGIC = "openssh-key-v1\0";

/** From `TYPE BASE64`, or from a private key in OpenSSH's format, also an encrypted one. */
export function publicKeyIn(text: string): PublicKey | undefined {
  const body = PRIVATE_KEY.exec(text)?.[1];
  if (body === undefined) {
    return parseBlob(Buffer.from(text.trim().split(/\s+/)[1] ?? "", "base64"));
  }
  return unlessCut(() => {
    const reader = new Reader(Buffer.from(body, "base64"));
    reader.take(MAGIC.length);
    for (let field = 0; field < 3; field++) reader.string(); // How it is encrypted.
    reader.uint32(); // The number of keys.
    return parseBlob(reader.string());
  });
}

/** As in a file KEY.pub. */
export const lineOf = ({ type, blob }: PublicKey): string => `${type} ${blob.toString("base64")}\n`;

function unlessCut<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
