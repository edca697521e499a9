/**
 * Finds what Flux has no key for. Recipients are plain text, so sops never runs.
 * forecast/encryptedFiles.ts decrypts the files that a commit changes.
 *
 * Keys in a Secret that Pulumi does not apply are not checked.
 */
import { ageKeyOf, isAgePublicKey, parseAgeIdentity } from "../contract/age";
import { pulumiCommand } from "../contract/commands";
import { derivePublicKey } from "../contract/guestKey";
import { DOCS } from "../contract/manual";
import { capList, shortList } from "../contract/plural";
import { ageSecretName } from "./bootstrap/bootstrap";
import type { FluxSetup } from "./bootstrap/bootstrap";
import { formatFault } from "./releases/fault";
import type { Locate, ValueIssue } from "./releases/fault";
import { dataTexts, isSame } from "./tree/objects";
import type { TreeObject } from "./tree/objects";
import { FLUX_NAMESPACE, FLUX_SYNC } from "./tree/pulumiObjects";
import { SECRET_STUB } from "./tree/sops";
import type { SopsLock } from "./tree/recipients";

const NAMED = 20;
const ROTATION = `${DOCS}/operations.md#the-age-key-of-the-gitops-tree`;

/** Where the keys of the cluster come from. */
interface Keys {
  /** Of the stack. */
  ageKey: string | undefined;
  bootstrap: FluxSetup | undefined;
}

interface Keyring {
  /** For people. */
  name: string;
  recipients: string[];
  /** It has keys whose recipients cannot be derived here: post-quantum ones, or of a plugin. */
  hasOthers: boolean;
}

interface Finding extends ValueIssue {
  isCertain: boolean;
}

/** Compares the recipients of each encrypted object with the keys that Pulumi gives Flux. */
export function checkFluxCanDecrypt(
  { objects, locate }: { objects: readonly TreeObject[]; locate: Locate },
  keys: Keys,
): { faults: string[]; warnings: string[] } {
  const keyrings = keyringsOf(keys);
  const found = objects.flatMap((object) =>
    findingsOf(object, keyrings, keys).map((finding) => ({ ...finding, object, path: ["sops"] })),
  );
  const texts = (isCertain: boolean): string[] => {
    const all = found.filter((one) => one.isCertain === isCertain);
    return capList(NAMED, [...new Set(all.map((one) => formatFault(locate, one)))]);
  };
  return { faults: texts(true), warnings: texts(false) };
}

/** NAMESPACE/NAME of the Secrets whose keys are all known -> those keys. */
function keyringsOf({ ageKey, bootstrap }: Keys): Map<string, Keyring> {
  const keyrings = new Map<string, Keyring>();
  const stated = (bootstrap?.objects ?? []).filter(({ kind }) => kind === "Secret");
  const own = { kind: "Secret", namespace: FLUX_NAMESPACE, name: ageSecretName(bootstrap?.sync) };
  if (ageKey !== undefined && !stated.some((one) => isSame(one, own))) {
    keyrings.set(`${own.namespace}/${own.name}`, keyringOf("ageKey", ageKey));
  }
  for (const { namespace, name, object } of stated) {
    const entries = Object.entries(dataTexts(object));
    if (!entries.every(([entry, key]) => entry.endsWith(".agekey") && key !== SECRET_STUB))
      continue;
    const text = entries.map(([, key]) => key).join("\n");
    keyrings.set(`${namespace}/${name}`, keyringOf(`the Secret ${name} of the bootstrap`, text));
  }
  return keyrings;
}

/** The public keys of the private age keys in the text of a key file. */
export function ageRecipientsOf(text: string): string[] {
  const secrets = text.split("\n").flatMap((line) => parseAgeIdentity(line.trim()) ?? []);
  return secrets.map((secret) => ageKeyOf(derivePublicKey("x25519", Buffer.from(secret))));
}

function keyringOf(name: string, text: string): Keyring {
  return {
    name,
    recipients: ageRecipientsOf(text),
    hasOthers: /^AGE-(PLUGIN|SECRET-KEY-PQ)-/m.test(text),
  };
}

function findingsOf(
  { kind, seal, origin }: TreeObject,
  keyrings: ReadonlyMap<string, Keyring>,
  { bootstrap }: Keys,
): Finding[] {
  if (seal === undefined) return [];
  if (seal.keys !== undefined) {
    const keyring = keyrings.get(seal.keys);
    return keyring === undefined ? [] : seal.locks.flatMap((one) => mismatchOf(one, keyring) ?? []);
  }
  // Flux applies anything else unchanged, and another program may decrypt it.
  if (kind !== "Secret" || !seal.locks.some(({ entry }) => entry === "")) return [];
  if (bootstrap === undefined && origin.kustomization === `${FLUX_NAMESPACE}/${FLUX_SYNC}`) {
    const what = "Flux cannot decrypt it: the stack has no ageKey";
    return [
      { what, remedy: `run ${pulumiCommand("config set", "--secret ageKey")}`, isCertain: true },
    ];
  }
  const what = `Flux cannot decrypt it: Kustomization ${origin.kustomization} has no decryption`;
  return [{ what, remedy: "add spec.decryption there", isCertain: false }];
}

function mismatchOf({ entry, groups, threshold }: SopsLock, keyring: Keyring): Finding | undefined {
  const { name, recipients, hasOthers } = keyring;
  const mayFit = (one: string): boolean =>
    recipients.includes(one) || (hasOthers && !isAgePublicKey(one));
  // The controller may have its own login for a key service.
  const closed = groups.filter(({ age, others }) =>
    age.length === 0 ? others.every((kind) => kind === "pgp") : !age.some(mayFit),
  );
  if (groups.length - closed.length >= threshold) return undefined;
  const isCertain =
    groups.length - closed.filter((one) => one.others.length === 0).length < threshold;
  const wanted = closed.flatMap(({ age, others }) => [
    ...age,
    ...others.map((one) => `a ${one} key`),
  ]);
  const has =
    recipients.length === 0 ? "no private age key" : `the key of ${shortList(3, recipients)}`;
  const needs = groups.length > 1 ? `needs ${threshold} key groups, and lacks` : "is encrypted for";
  return {
    what:
      `Flux ${isCertain ? "cannot" : "may be unable to"} decrypt ${entry || "it"}: ` +
      `it ${needs} ${shortList(3, wanted)}, but ${name} has ${has}`,
    remedy: `add a matching key to ${name}, or run sops updatekeys on the file: ${ROTATION}`,
    isCertain,
  };
}
