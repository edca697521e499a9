/** Finds missing requirements on this machine. */
import { join } from "node:path";
import { outputOf } from "../../base/process";
import { treesBehindLinks } from "../../components/project/links";
import { OLDEST_NODE } from "../../base/version";
import { isInNetwork } from "../../contract/ip";
import { remedyForAccess } from "../state/access";
import { run as runPulumi, stackOption } from "../state/pulumi";
import { here } from "./finding";
import type { Finding } from "./finding";
import { languageHostFindings } from "./plugins";
import { GET_NIX, GET_PULUMI, install, missing } from "./programs";

/** With older versions, the S3 backend fails with some compatible stores. */
const OLDEST_PULUMI = [3, 256];
/**
 * Older versions do not support relative paths in a lock file, such as the input `site` of the
 * template.
 */
export const OLDEST_NIX = [2, 26];

export async function localFindings(
  directory: string,
  stack: string | undefined,
): Promise<Finding[]> {
  const [pulumi, nix] = await Promise.all([
    versionOf("pulumi", "version"),
    versionOf("nix", "--version"),
  ]);
  return [
    ...tooOld("Node", process.versions.node, [OLDEST_NODE], install("nodejs")),
    ...tooOld("Pulumi", pulumi, OLDEST_PULUMI, `Run: ${GET_PULUMI}`),
    ...tooOld("Nix", nix, OLDEST_NIX, GET_NIX),
    ...missing("git", "git", "Nix reads the flake with it"),
    ...missing("ssh", "openssh", "Pulumi and Nix reach the hosts with it"),
    ...(pulumi === undefined ? [] : await languageHostFindings(directory)),
    ...proxyFindings(process.env),
    ...(pulumi === undefined || stack === undefined ? [] : await stackFindings(directory, stack)),
    ...bigLinks(directory),
  ];
}

/** The first number with dots in what the program prints. Undefined without the program. */
export async function versionOf(program: string, ...args: string[]): Promise<string | undefined> {
  try {
    const stdout = await outputOf(program, args, { timeoutMs: 30_000 });
    return /\d+(\.\d+)+/.exec(stdout)?.[0] ?? "";
  } catch {
    return undefined;
  }
}

/** A finding if the program is missing (`version` is undefined) or older than `oldest`. */
export function tooOld(
  name: string,
  version: string | undefined,
  oldest: readonly number[],
  remedy: string,
): Finding[] {
  const advice = `${name} ${oldest.join(".")} or newer is required. ${remedy}`;
  if (version === undefined) {
    return [here(`${name} is not on PATH`, advice)];
  }
  const parts = version.split(".").map(Number);
  const difference = oldest
    .map((part, index) => (parts[index] ?? 0) - part)
    .find((one) => one !== 0);
  if (difference === undefined || difference > 0) return [];
  return [here(`${name} ${version} is too old`, advice)];
}

/**
 * Reports a proxy that would break Pulumi. Pulumi's SDK connects to the engine at 127.0.0.1. Its
 * library grpc-js uses a proxy for that too, unless an exception matches exactly (http_proxy.ts).
 */
export function proxyFindings(environment: NodeJS.ProcessEnv): Finding[] {
  const names = ["grpc_proxy", "https_proxy", "http_proxy"];
  const name = names.find((one) => (environment[one] ?? "") !== "");
  if (name === undefined || environment[name]?.startsWith("http:") !== true) return [];
  const exceptions = environment["no_grpc_proxy"] || environment["no_proxy"] || "";
  const engine = "127.0.0.1";
  const isExcepted =
    exceptions !== "" &&
    exceptions.split(",").some((one) => engine.endsWith(one) || isInNetwork(engine, one));
  if (isExcepted) return [];
  const what = `Pulumi connects to itself through the proxy in ${name}, which fails`;
  return [here(what, `Set no_grpc_proxy=${engine}.`)];
}

/** The backend, the stack and its secrets. */
async function stackFindings(directory: string, stack: string): Promise<Finding[]> {
  const args = ["stack", "export", "--show-secrets", ...stackOption(stack)];
  const { code, stderr } = await runPulumi(directory, args);
  if (code === 0) return [];
  const remedy =
    remedyForAccess(stderr) ??
    "Check `pulumi whoami -v`, `pulumi stack ls`, and PULUMI_CONFIG_PASSPHRASE or its file.";
  return [here(`the stack cannot be read: ${stderr.trim()}`, remedy)];
}

/** Links that make each run slow. */
function bigLinks(directory: string): Finding[] {
  return treesBehindLinks(directory).map(({ link, target }) =>
    here(
      `${join(directory, link)} links to ${target}: Pulumi reads that whole tree in each preview`,
      "Remove the link, and build with: nix build --no-link",
    ),
  );
}
