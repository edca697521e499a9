/** For whom SOPS has encrypted a file, from its metadata (stores/stores.go of sops). Pure. */
import { dig, listAt, textAt } from "./json";
import type { Json } from "./json";

const OTHER_KINDS = ["pgp", "kms", "gcp_kms", "hckms", "azure_kv", "hc_vault"];

/** Any of its keys opens a group. */
interface KeyGroup {
  /** Recipients. */
  age: string[];
  /** The kinds of its other keys. */
  others: string[];
}

export interface SopsLock {
  /** The encrypted part of the object, for people. Empty: the object itself. */
  entry: string;
  groups: KeyGroup[];
  /** How many groups must be opened. */
  threshold: number;
}

export interface SopsEncryption {
  locks: SopsLock[];
  /** NAMESPACE/NAME of the Secret with the keys. Undefined: Flux does not decrypt the object. */
  keys: string | undefined;
}

function lock(entry: string, all: readonly KeyGroup[], stated: number): SopsLock {
  const groups = all.filter(({ age, others }) => age.length + others.length > 0);
  return { entry, groups, threshold: groups.length > 1 && stated > 0 ? stated : groups.length };
}

export function parseSopsRecipients(entry: string, file: Json | undefined): SopsLock {
  const groups = [dig(file, "sops"), ...listAt(file, "sops", "key_groups")].map((group) => ({
    age: listAt(group, "age").map((key) => textAt(key, "recipient")),
    others: OTHER_KINDS.filter((kind) => listAt(group, kind).length > 0),
  }));
  return lock(entry, groups, Number(dig(file, "sops", "shamir_threshold")));
}

const FLAT_KEY = /^sops_(?:key_groups__list_(\d+)__map_)?(\w+?)__list_\d+__map_(\w+)=(.*)/;

/** Reads the recipients from a dotenv file, in which the name of each value has its path. */
export function parseDotenvRecipients(entry: string, lines: readonly string[]): SopsLock {
  const groups = new Map<string, KeyGroup>();
  for (const line of lines) {
    const [, index = "", kind, field, value = ""] = FLAT_KEY.exec(line) ?? [];
    if (kind === undefined) continue;
    const group = groups.get(index) ?? { age: [], others: [] };
    groups.set(index, group);
    if (kind === "age" && field === "recipient") group.age.push(value);
    if (kind !== "age" && !group.others.includes(kind)) group.others.push(kind);
  }
  const threshold = /^sops_shamir_threshold=(\d+)/m.exec(lines.join("\n"))?.[1];
  return lock(entry, [...groups.values()], Number(threshold));
}
