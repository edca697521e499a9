/** `pulumi-microvm kubeconfig`: writes the kubeconfig of the stack to a file with mode 0600. */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { shellWord } from "../../base/shell";
import { isFuture } from "../../clients/host/facts/k0sFacts";
import { kubeconfigValidity, isOwnKubeconfig } from "../../clients/k0s/kubeconfig";
import { ownCommand, pulumiProjectCommand } from "../../contract/commands";
import { unlessThrown } from "../../contract/errors";
import { selectResources } from "../pulumi/resources";
import { pulumiStdout } from "../pulumi/runner";
import { withRevealedSecrets } from "../stack/stack";
import { readRecordedState } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT, errorText } from "../terminal/errors";
import { keepOutOfGit } from "../terminal/gitIgnore";
import { bareStackName } from "../terminal/target";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { moveFileAside, tempPathBeside } from "../terminal/userFile";

export async function kubeconfigCommand(
  terminal: Terminal,
  file: string,
  flags: StackFlags,
): Promise<void> {
  const state = await readRecordedState(terminal, flags);
  const text = kubeconfigInState(state) ?? (await exportedKubeconfig(flags, state === undefined));
  refuseInvalid(text);
  const path = resolve(file);
  terminal.note(`Stack: ${bareStackName(flags.stack)}`);
  await saveKubeconfig(terminal, path, text, flags.stack);
  terminal.print(`${path} is written. Use it: export KUBECONFIG=${shellWord(path)}`);
}

/**
 * Writes the file, keeps it out of Git, and warns if it was that of another cluster. A file with
 * more than our login stays under another name.
 */
export async function saveKubeconfig(
  terminal: Terminal,
  path: string,
  text: string,
  stack?: string,
): Promise<void> {
  const replaced = lostClusters(textIn(path), text);
  const kept = writePrivately(terminal, path, text);
  if (replaced.length > 0) {
    const own = stack && ownCommand(`kubeconfig kubeconfig-${bareStackName(stack)}`);
    const advice = own ? ` To keep one file for each stack, name it: ${own}` : "";
    terminal.note(`warning: ${path} no longer reaches ${replaced.join(", ")}.${advice}`);
  }
  for (const file of kept === undefined ? [path] : [path, kept]) {
    const aboutGit = await keepOutOfGit(file);
    if (aboutGit !== undefined) terminal.note(aboutGit);
  }
}

/** Throws if the API would reject the login because of its dates. */
function refuseInvalid(text: string): void {
  const validity = kubeconfigValidity(text);
  if (validity === undefined) return;
  const hasExpired = validity.expires.getTime() < Date.now();
  if (!hasExpired && !isFuture(validity.begins)) return;
  throw new CliError(
    `the kubeconfig of the stack ${hasExpired ? "has expired" : "is not valid yet"}`,
    EXIT.failed,
    `Check the clock of this machine. Then run ${ownCommand("up")}, which renews the kubeconfig ` +
      "while the cluster runs, and repeat this command.",
  );
}

/** Clusters in separate networks can have the same endpoint. Their CAs differ. */
function lostClusters(before: string, now: string): string[] {
  const lost = (key: string): string[] =>
    valuesOf(key, before).filter((value) => !valuesOf(key, now).includes(value));
  const servers = lost("server");
  if (servers.length > 0 || lost("certificate-authority(?:-data)?").length === 0) return servers;
  return [`the cluster with another CA at ${valuesOf("server", now).join(", ")}`];
}

/** A kubeconfig can be YAML or JSON. */
const valuesOf = (key: string, text: string): string[] =>
  text.match(new RegExp(`(?<=\\b${key}"?: ?["']?)[^\\s"',}]+`, "g")) ?? [];

/** Empty if the file cannot be read. */
function textIn(path: string): string {
  return unlessThrown(() => (statSync(path).isFile() ? readFileSync(path, "utf8") : "")) ?? "";
}

/** Reads it from the cluster's resource. After a failed first `up`, the stack has no outputs. */
export function kubeconfigInState(state: StackState | undefined): string | undefined {
  const [cluster] = selectResources(withRevealedSecrets(state?.resources ?? []), "K0sCluster");
  return cluster?.outputs.kubeconfig || undefined;
}

/** The stack output of a program whose cluster is in another stack. */
async function exportedKubeconfig(flags: StackFlags, isStateEmpty: boolean): Promise<string> {
  const args = ["stack", "output", "--json", "--show-secrets"];
  const outputs: unknown = JSON.parse(await pulumiStdout(flags, args));
  const isMap = typeof outputs === "object" && outputs !== null;
  const text: unknown = isMap && "kubeconfig" in outputs ? outputs.kubeconfig : undefined;
  if (typeof text === "string" && text !== "") return text;
  const remedy = isStateEmpty
    ? "Its state is empty. If its VMs run, check the backend: " +
      `${pulumiProjectCommand("whoami --verbose")}. ` +
      `Otherwise, run ${ownCommand("up")}.`
    : `Add a cluster to the site and run: ${ownCommand("up")}`;
  throw new CliError("the stack has no kubeconfig", EXIT.failed, remedy);
}

/**
 * Replaces the file atomically. Other users can never read it, even if the old file was readable.
 * Creates a missing directory, such as ~/.kube on a new machine. Returns what `moveFileAside` does.
 */
function writePrivately(terminal: Terminal, path: string, text: string): string | undefined {
  const part = tempPathBeside(path);
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(part, text, { mode: 0o600, flag: "wx" });
    const kept = moveFileAside(terminal, path, (head) => head === text || isOwnKubeconfig(head));
    renameSync(part, path);
    return kept;
  } catch (error) {
    rmSync(part, { force: true });
    throw new CliError(`cannot write ${path}: ${errorText(error)}`, EXIT.failed);
  }
}
