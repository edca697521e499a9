/** The public keys that may log in to the VMs. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { printable } from "../../../base/printable";
import { outputOf } from "../../../base/process";
import { operatorKey } from "../../../site/parse/scalars";
import { errorText, failUsage } from "../../terminal/errors";

/** The keys in `files`. Without files: those of the agent, or else those in ~/.ssh. */
export async function findOperatorKeys(files: readonly string[]): Promise<string[]> {
  if (files.length > 0) return distinct(files.flatMap(keysOfFile));
  const inAgent = keysIn(await outputOf("ssh-add", ["-L"], { timeoutMs: 10_000 }).catch(() => ""));
  const keys = inAgent.length > 0 ? inAgent : ownKeys();
  if (keys.length > 0) return distinct(keys);
  failUsage(
    "neither the SSH agent nor ~/.ssh has a public key",
    "Pass the key that may log in to the VMs: --operator-key FILE.pub",
  );
}

/** A public key without its private key is someone else's. */
function ownKeys(): string[] {
  const directory = join(homedir(), ".ssh");
  const names = existsSync(directory) ? readdirSync(directory).sort() : [];
  return names
    .filter((name) => name.endsWith(".pub") && names.includes(name.slice(0, -".pub".length)))
    .flatMap((name) => keysIn(readFileSync(join(directory, name), "utf8")));
}

function keysOfFile(file: string): string[] {
  const refuseFile = (what: string): never =>
    failUsage(`--operator-key ${file}: ${what}`, "Name a .pub file of SSH.");
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    return refuseFile(errorText(error));
  }
  if (text.includes("PRIVATE KEY-----")) refuseFile("this is a private key");
  const faulty = text
    .split("\n")
    .findIndex((line) => /^\s*[^#\s]/.test(line) && keysIn(line).length === 0);
  if (faulty >= 0) refuseFile(`line ${faulty + 1} is not a public key`);
  if (keysIn(text).length === 0) refuseFile("it has no key");
  return keysIn(text);
}

/** Leaves out what a site does not accept, such as certificates. */
const keysIn = (text: string): string[] =>
  text
    .split("\n")
    .map((line) => printable(line).trim().replace(/ +/g, " "))
    .filter((line) => operatorKey.safeParse(line).success);

const distinct = (keys: readonly string[]): string[] => [
  ...new Map(keys.map((key) => [key.split(" ")[1], key])).values(),
];
