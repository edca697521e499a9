/** Decrypts a file of age with one X25519 recipient, because unit tests have only Node. */
import {
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
} from "node:crypto";

const BECH32 = "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L";
/** The DER of X25519 keys, up to their 32 bytes. */
const PKCS8 = Buffer.from("302e020100300506032b656e04220420", "hex");
const SPKI = Buffer.from("302a300506032b656e032100", "hex");
const TAG = 16;
const CHUNK = 64 * 1024 + TAG;

export function decrypted(file: Buffer, keyFile: string): Buffer {
  const header = /^age-encryption\.org\/v1\n-> X25519 (\S+)\n(\S+)\n--- \S+\n/;
  const [head = "", share = "", wrapped = ""] = header.exec(file.toString("latin1")) ?? [];
  const privateKey = createPrivateKey({ key: secretOf(keyFile), format: "der", type: "pkcs8" });
  const own = createPublicKey(privateKey).export({ format: "der", type: "spki" }).subarray(-32);
  const theirs = Buffer.from(share, "base64");
  const key = Buffer.concat([SPKI, theirs]);
  const publicKey = createPublicKey({ key, format: "der", type: "spki" });
  const shared = diffieHellman({ privateKey, publicKey });
  const wrapping = derived(shared, Buffer.concat([theirs, own]), "age-encryption.org/v1/X25519");
  const fileKey = opened(wrapping, Buffer.alloc(12), Buffer.from(wrapped, "base64"));

  const payloadKey = derived(fileKey, file.subarray(head.length, head.length + 16), "payload");
  const payload = file.subarray(head.length + 16);
  const count = Math.ceil(payload.length / CHUNK);
  const chunks = Array.from({ length: count }, (_, index) => {
    const nonce = Buffer.alloc(12);
    nonce.writeUInt32BE(index, 7);
    nonce.writeUInt8(index === count - 1 ? 1 : 0, 11);
    return opened(payloadKey, nonce, payload.subarray(index * CHUNK, (index + 1) * CHUNK));
  });
  return Buffer.concat(chunks);
}

function secretOf(keyFile: string): Buffer {
  const letters = Array.from(/AGE-SECRET-KEY-1(\w{52})/.exec(keyFile)?.[1] ?? "");
  const bits = letters.map((one) => BECH32.indexOf(one).toString(2).padStart(5, "0")).join("");
  const bytes = (bits.match(/.{8}/g) ?? []).map((byte) => parseInt(byte, 2));
  return Buffer.concat([PKCS8, Buffer.from(bytes)]);
}

const derived = (key: Buffer, salt: Buffer, info: string): Buffer =>
  Buffer.from(hkdfSync("sha256", key, salt, info, 32));

function opened(key: Buffer, nonce: Buffer, sealed: Buffer): Buffer {
  const cipher = createDecipheriv("chacha20-poly1305", key, nonce, { authTagLength: TAG });
  cipher.setAuthTag(sealed.subarray(-TAG));
  return Buffer.concat([cipher.update(sealed.subarray(0, -TAG)), cipher.final()]);
}
