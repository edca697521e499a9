/** The formats of a guest's key, against OpenSSH and the test vector of RFC 8032. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { ageKeyOf, isAgePublicKey } from "../../../src/contract/age";
import { GuestHostKey } from "../../../src/contract/guestKey";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-key-"));
afterAll(() => rmSync(directory, { recursive: true }));
const keygen = (...args: string[]): string =>
  execFileSync("ssh-keygen", args, { cwd: directory, encoding: "utf8" }).trim();

const SEED = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60";
const POINT = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
const key = new GuestHostKey(Buffer.from(SEED, "hex"));
const pointOf = ({ publicKey }: GuestHostKey): Buffer =>
  Buffer.from(publicKey.split(" ")[1] ?? "", "base64").subarray(-32);

/** As ssh-to-age, from the public key alone: u = (1 + y) / (1 - y) of RFC 7748. */
function recipientOf(point: Buffer): string {
  const p = 2n ** 255n - 19n;
  const y = BigInt(`0x${Buffer.from(point).reverse().toString("hex")}`) % 2n ** 255n;
  const power = (base: bigint, n: bigint): bigint =>
    n === 0n ? 1n : (power((base * base) % p, n / 2n) * (n % 2n === 1n ? base : 1n)) % p;
  const u = ((1n + y) * power(p + 1n - y, p - 2n)) % p;
  return ageKeyOf(Buffer.from(u.toString(16).padStart(64, "0"), "hex").reverse());
}

test("the recipient is the public SSH key on the other curve", () => {
  expect(pointOf(key).toString("hex")).toBe(POINT);
  expect(key.recipient).toBe("age1mp0q0mpzkzkcs9fhct6y6e3drg2re7psc4av5sc9mpw84y8kkchq6r9kjp");
  for (let byte = 0; byte < 32; byte += 1) {
    const one = new GuestHostKey(Buffer.alloc(32, byte));
    expect([one.recipient, isAgePublicKey(one.recipient)]).toEqual([
      recipientOf(pointOf(one)),
      true,
    ]);
  }
});

test.each(["a", "ab", "abcdefg", "abcdefgh"])("ssh-keygen reads the key of %s", (vm) => {
  writeFileSync(join(directory, vm), key.privateText(vm), { mode: 0o600 });
  expect(keygen("-y", "-f", vm)).toBe(`${key.publicKey} root@${vm}`);
});

test("of the keys of ssh-keygen, only Ed25519 without a passphrase is read", () => {
  const made = (name: string, type: string, phrase: string): string => {
    keygen("-q", "-t", type, "-a", "1", "-N", phrase, "-C", "", "-f", name);
    return readFileSync(join(directory, name), "utf8");
  };
  const text = made("plain", "ed25519", "");
  expect(GuestHostKey.parse(text.replaceAll("\n", "\r\n"))?.publicKey).toBe(
    keygen("-y", "-f", "plain"),
  );
  const others = [made("locked", "ed25519", "phrase"), made("other", "ecdsa", "")];
  for (const other of [...others, text.slice(0, 200), key.publicKey, ""]) {
    expect(GuestHostKey.parse(other)).toBeUndefined();
  }
});

test("a key that is printed shows nothing", () => {
  expect([inspect(key), JSON.stringify(key)]).toEqual(["GuestHostKey {}", "{}"]);
});
