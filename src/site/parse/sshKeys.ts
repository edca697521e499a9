/** SSH public keys, as .pub files, ssh-keyscan, known_hosts and authorized_keys have them. Pure. */
import type { FaultAndRemedy } from "../../contract/faults";
import { dropCommentLines } from "./spelling";

/** The fields of a key after its type: RFC 4253, 5656 and 8709, and OpenSSH's PROTOCOL.u2f. */
const ANY = undefined;
const FIELD_LENGTHS = new Map<string, readonly (number | undefined)[]>([
  ["ssh-ed25519", [32]],
  ["ssh-rsa", [ANY, ANY]],
  ["ecdsa-sha2-nistp256", [8, 65]],
  ["ecdsa-sha2-nistp384", [8, 97]],
  ["ecdsa-sha2-nistp521", [8, 133]],
  ["sk-ssh-ed25519@openssh.com", [32, ANY]],
  ["sk-ecdsa-sha2-nistp256@openssh.com", [8, 65, ANY]],
]);

export const OPERATOR_KEY_TYPES = [...FIELD_LENGTHS.keys()];
/** Only people have security keys (FIDO2). */
export const HOST_KEY_TYPES = OPERATOR_KEY_TYPES.filter((type) => !type.startsWith("sk-"));

/** The fields of a key. Undefined if the last one is incomplete. */
function fieldsOf(blob: Buffer): Buffer[] | undefined {
  const fields: Buffer[] = [];
  for (let start = 0; start < blob.length;) {
    const end = start + 4 > blob.length ? Infinity : start + 4 + blob.readUInt32BE(start);
    if (end > blob.length) return undefined;
    fields.push(blob.subarray(start + 4, end));
    start = end;
  }
  return fields;
}

function isWhole(type: string, base64: string): boolean {
  const blob = Buffer.from(base64, "base64");
  const [name, ...fields] = fieldsOf(blob) ?? [];
  const lengths = FIELD_LENGTHS.get(type) ?? [];
  return (
    blob.toString("base64") === base64 &&
    name?.toString("latin1") === type &&
    fields.length === lengths.length &&
    fields.every(({ length }, index) => length === (lengths[index] ?? length))
  );
}

const AS_IN_FILE = "write it as in a .pub file: ssh-ed25519 AAAA...";
const TYPE_AND_KEY = /(?:^| )((?:sk-)?(?:ssh|ecdsa)-\S+) (AAAA\S*)/;

/** What people paste instead of a public key. No message repeats the value: it may be a secret. */
const NOT_KEYS: readonly [RegExp, string, string][] = [
  [/PRIVATE KEY|^PuTTY-User-Key/, "is a private key", `remove it from the file, and ${AS_IN_FILE}`],
  [/BEGIN (SSH2 |RSA )?PUBLIC KEY/, "is not in OpenSSH's format", "convert it with ssh-keygen -i"],
  [/(^| )(SHA256|MD5):/, "is the fingerprint of a key, not the key", AS_IN_FILE],
  [/^@revoked /, "is a revoked key", "write a key that is in use"],
  [/^@cert-authority |-cert-v01@/, "is a certificate or its authority, not a key", AS_IN_FILE],
  [/^[~./]\S*$|^\S*\.pub$/, "is the name of a file, not a key", "paste the line that the file has"],
  [/^AAAA/, "is not an SSH public key: its type is missing", AS_IN_FILE],
];

/** Why the text is not `TYPE KEY [COMMENT]` with a whole key of one of the types, if it is not. */
export function validateSshKey(text: string, types: readonly string[]): FaultAndRemedy | undefined {
  const [first = "", second = ""] = text.split(" ");
  if (types.includes(first) && isWhole(first, second)) return undefined;
  const [, what, remedy] = NOT_KEYS.find(([pattern]) => pattern.test(text)) ?? [];
  if (what !== undefined && remedy !== undefined) return { what, remedy };
  const [, type, base64 = ""] = TYPE_AND_KEY.exec(text) ?? [];
  if (type === undefined) return { what: "is not an SSH public key", remedy: AS_IN_FILE };
  if (!types.includes(type)) {
    const remedy = `use a key of one of these types: ${types.join(", ")}`;
    return { what: "is not an SSH public key of a supported type", remedy };
  }
  if (!isWhole(type, base64)) {
    const what = "is not an SSH public key: it is incomplete, cut by a line break, or mistyped";
    return { what, remedy: "copy the whole line again, and keep it on one line" };
  }
  return {
    what: "has options or a host name before the key, and they would have no effect",
    remedy: `remove all before ${type}, if the key may be used without restrictions`,
  };
}

/** The fault of a text with several keys, such as the whole output of ssh-keyscan. */
export function validateSingleSshKey(text: string): FaultAndRemedy | undefined {
  const count = text.split("\n").filter((line) => TYPE_AND_KEY.test(line)).length;
  if (count < 2) return undefined;
  return { what: `has ${count} keys`, remedy: "keep one line, preferably that of ssh-ed25519" };
}

/** Removes comment lines, and leaves one space between the fields. */
export function cleanKey(text: string): string {
  return dropCommentLines(text.split("\n"))
    .join("\n")
    .replace(/[ \t]+/g, " ");
}

/** Like `cleanKey`, and also removes the host names of ssh-keyscan and known_hosts. */
export function normalizeHostKey(text: string): string {
  return cleanKey(text).replace(/^[\w[|*][^ \n"]* (?=(?:ssh|ecdsa)-\S+ AAAA)/, "");
}
