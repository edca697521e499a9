/** Finds missing requirements on this machine. */
import { join } from "node:path";
import { outputOf } from "../../../base/process";
import { findProgram } from "../../../base/programs";
import { MIN_NODE_MAJOR, compareVersions } from "../../../base/version";
import { findLargeLinkedTrees } from "../../../../components/project/links";
import { pulumiProjectCommand } from "../../../contract/commands";
import { stateAccessRemedy } from "../../pulumi/access";
import { ENGINE_ADDRESS, findEngineProxy } from "../../pulumi/proxy";
import { startPulumi } from "../../pulumi/runner";
import { exportCommand } from "../../pulumi/stacks";
import {
  localFinding,
  INSTALL_NIX_REMEDY,
  INSTALL_PULUMI_REMEDY,
  installRemedy,
  checkOnPath,
} from "../../terminal/programs";
import type { DoctorFinding } from "../../terminal/programs";
import { checkLanguageHost } from "./plugins";

/** With older versions, the S3 backend fails with some compatible stores. */
const OLDEST_PULUMI = [3, 259];
/**
 * Older versions do not support relative paths in a lock file, such as the input `site` of the
 * template.
 */
export const MIN_NIX_VERSION = [2, 26];

export async function checkLocalMachine(
  directory: string,
  stack: string | undefined,
): Promise<DoctorFinding[]> {
  const canReadStack = stack !== undefined && findProgram("pulumi") !== undefined;
  return [
    ...(await checkRequiredTools(directory)),
    ...checkProxySettings(process.env),
    ...(canReadStack ? await stackFindings(directory, stack) : []),
    ...bigLinks(directory),
  ];
}

/** The programs that every site needs. */
export async function checkRequiredTools(directory: string): Promise<DoctorFinding[]> {
  const [pulumi, nix] = await Promise.all([
    toolVersion("pulumi", "version"),
    toolVersion("nix", "--version"),
  ]);
  return [
    ...checkMinVersion("Node", process.versions.node, [MIN_NODE_MAJOR], installRemedy("nodejs")),
    ...checkMinVersion("Pulumi", pulumi, OLDEST_PULUMI, INSTALL_PULUMI_REMEDY),
    ...checkMinVersion("Nix", nix, MIN_NIX_VERSION, INSTALL_NIX_REMEDY),
    ...checkOnPath("git", "git", "Nix reads the flake with it"),
    ...checkOnPath("ssh", "openssh", "Pulumi and Nix reach the hosts with it"),
    ...(pulumi === undefined ? [] : await checkLanguageHost(directory)),
  ];
}

/** The first number with dots in what the program prints. Undefined without the program. */
export async function toolVersion(program: string, ...args: string[]): Promise<string | undefined> {
  try {
    const stdout = await outputOf(program, args, { timeoutMs: 30_000 });
    return /\d+(\.\d+)+/.exec(stdout)?.[0] ?? "";
  } catch {
    return undefined;
  }
}

/** A finding if the program is missing (`version` is undefined) or older than `oldest`. */
export function checkMinVersion(
  name: string,
  version: string | undefined,
  oldest: readonly number[],
  remedy: string,
): DoctorFinding[] {
  const advice = `${name} ${oldest.join(".")} or newer is required. ${remedy}`;
  if (version === undefined) {
    return [localFinding(`${name} is not on PATH`, advice)];
  }
  if (compareVersions(version, oldest.join(".")) >= 0) return [];
  return [localFinding(`${name} ${version} is too old`, advice)];
}

/** Reports a proxy that would break Pulumi's own commands. Ours add the exception themselves. */
export function checkProxySettings(environment: NodeJS.ProcessEnv): DoctorFinding[] {
  const name = findEngineProxy(environment);
  if (name === undefined) return [];
  const what = `Pulumi connects to itself through the proxy in ${name}, which fails`;
  return [localFinding(what, `Set no_grpc_proxy=${ENGINE_ADDRESS}.`)];
}

/** The backend, the stack and its secrets. */
async function stackFindings(directory: string, stack: string): Promise<DoctorFinding[]> {
  const words = exportCommand({ showsSecrets: true });
  const { code, stderr } = await startPulumi({ directory, stack }, words).finished;
  if (code === 0) return [];
  const remedy =
    stateAccessRemedy(stderr) ??
    `Check \`${pulumiProjectCommand("whoami -v")}\`, ` +
      `\`${pulumiProjectCommand("stack ls")}\`, and PULUMI_CONFIG_PASSPHRASE or its file.`;
  return [localFinding(`the stack cannot be read: ${stderr.trim()}`, remedy)];
}

/** Links that make each run slow. */
function bigLinks(directory: string): DoctorFinding[] {
  return findLargeLinkedTrees(directory).map(({ link, target }) =>
    localFinding(
      `${join(directory, link)} links to ${target}: Pulumi reads that whole tree in each preview`,
      "Remove the link, and build with: nix build --no-link",
    ),
  );
}
