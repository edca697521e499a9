/** The k0s that the user passes to the lab. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { minorOf } from "../../../src/clients/k0s/members";
import { attempt, failure } from "../../support/command";

const OLDEST_MINOR = 36;

export interface K0sBinary {
  path: string;
  /** `1.36.3+k0s.2`. */
  version: string;
}

/** Fails unless the file is a k0s that the product supports. */
export async function inspectBinary(given: string): Promise<K0sBinary> {
  // npm runs its scripts in the checkout.
  const path = resolve(process.env["INIT_CWD"] ?? ".", given);
  const refusal = (why: string, remedy: string): Error => new Error(`${path} ${why}. ${remedy}`);
  const release = `Pass the binary of k0s 1.${OLDEST_MINOR} or newer for amd64.`;
  const file = statSync(path, { throwIfNoEntry: false });
  if (file?.isFile() !== true) throw refusal("is not a file", release);
  if ((file.mode & 0o111) === 0) throw refusal("is not executable", "Run chmod +x on it.");
  // Without a network, like every run of k0s in the lab.
  const answer = await attempt(["unshare", "--net", path, "version"], { timeoutSeconds: 60 });
  if (answer.code !== 0) throw refusal(`does not run: ${failure(["version"], answer)}`, release);
  const version = /^v(1\.\d+\.\d+[\w.-]*\+k0s[\w.-]*)\n$/.exec(answer.stdout)?.[1];
  if (version === undefined) throw refusal("does not print a version of k0s", release);
  if (minorOf(version) < OLDEST_MINOR) throw refusal(`is k0s ${version}`, release);
  return { path, version };
}
