/** Keys of age: 32 bytes in bech32 (BIP 173). Public ones have the prefix `age`. Pure. */

const CHARACTERS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3] as const;

/** The prefix as bech32 counts it: the high bits of its characters, a zero, their low bits. */
function expandPrefix(prefix: string): number[] {
  const codes = Array.from(prefix, (character) => character.charCodeAt(0));
  return [...codes.map((code) => code >> 5), 0, ...codes.map((code) => code & 31)];
}

/** Whether it is `age1...` with a valid checksum. Nobody can open a backup for a mistyped key. */
export function isAgePublicKey(value: string): boolean {
  if (!/^age1[a-z0-9]{58}$/.test(value)) return false;
  const values = Array.from(value.slice(4), (character) => CHARACTERS.indexOf(character));
  return !values.includes(-1) && checksum([...expandPrefix("age"), ...values]) === 1;
}

/** `age1...` for a public key of X25519. */
export const ageKeyOf = (x25519: Uint8Array): string => encode("age", x25519);

/** `AGE-SECRET-KEY-1...` for 32 random bytes. */
export const formatAgeIdentity = (secret: Uint8Array): string =>
  encode("age-secret-key-", secret).toUpperCase();

function encode(prefix: string, bytes: Uint8Array): string {
  const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, "0")).join("");
  const values = (bits.match(/.{1,5}/g) ?? []).map((five) => parseInt(five.padEnd(5, "0"), 2));
  const sum = checksum([...expandPrefix(prefix), ...values, 0, 0, 0, 0, 0, 0]) ^ 1;
  const check = [25, 20, 15, 10, 5, 0].map((shift) => (sum >> shift) & 31);
  return `${prefix}1${[...values, ...check].map((value) => CHARACTERS.charAt(value)).join("")}`;
}

/** The 32 bytes of `AGE-SECRET-KEY-1...`. Undefined for any other text. */
export function parseAgeIdentity(text: string): Uint8Array | undefined {
  const [, data] = /^AGE-SECRET-KEY-1([02-9AC-HJ-NP-Z]{52})\w{6}$/.exec(text) ?? [];
  if (data === undefined) return undefined;
  const values = Array.from(data.toLowerCase(), (character) => CHARACTERS.indexOf(character));
  const bits = values.map((value) => value.toString(2).padStart(5, "0")).join("");
  return Uint8Array.from(bits.match(/.{8}/g) ?? [], (byte) => parseInt(byte, 2));
}

function checksum(values: readonly number[]): number {
  return values.reduce((sum, value) => {
    const next = ((sum & 0x1ffffff) << 5) ^ value;
    return GENERATOR.reduce(
      (result, part, bit) => (((sum >> 25) >> bit) & 1 ? result ^ part : result),
      next,
    );
  }, 1);
}
