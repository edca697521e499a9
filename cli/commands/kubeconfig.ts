/** `pulumi-microvm kubeconfig`: writes the kubeconfig of the stack to a file with mode 0600. */
import { randomUUID } from "node:crypto";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { reveal } from "../../provider/base/wire";
import { CliError, EXIT, messageOf } from "../errors";
import type { ExitCode } from "../errors";
import { CLUSTER } from "../state/cluster";
import { pulumiText, stackOption } from "../state/pulumi";
import { readRecorded } from "../state/state";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";

export async function kubeconfig(
  terminal: Terminal,
  file: string,
  flags: StackFlags,
): Promise<ExitCode> {
  const text = (await recordedKubeconfig(terminal, flags)) ?? (await exportedKubeconfig(flags));
  const path = resolve(file);
  writePrivately(path, text);
  terminal.print(`${path} is written. Use it: export KUBECONFIG=${path}`);
  return EXIT.done;
}

/** The one of the cluster in the state. After a failed first `up`, the stack has no outputs. */
async function recordedKubeconfig(
  terminal: Terminal,
  { directory, stack }: StackFlags,
): Promise<string | undefined> {
  const state = await readRecorded(terminal, directory, stack);
  const cluster = state?.resources.find(({ type }) => type === CLUSTER);
  const { kubeconfig: text } = reveal(cluster?.outputs ?? {});
  return typeof text === "string" && text !== "" ? text : undefined;
}

/** The stack output of a program whose cluster is in another stack. */
async function exportedKubeconfig({ directory, stack }: StackFlags): Promise<string> {
  const args = ["stack", "output", "--json", "--show-secrets", ...stackOption(stack)];
  const outputs: unknown = JSON.parse(await pulumiText(directory, args));
  const isMap = typeof outputs === "object" && outputs !== null;
  const text: unknown = isMap && "kubeconfig" in outputs ? outputs.kubeconfig : undefined;
  if (typeof text === "string" && text !== "") return text;
  const remedy = "Add a cluster to the site and run: pulumi up";
  throw new CliError("the stack has no kubeconfig", EXIT.failed, remedy);
}

/**
 * Replaces the file atomically. Other users can never read it, even if the old file was readable.
 * Creates a missing directory, such as ~/.kube on a new machine.
 */
function writePrivately(path: string, text: string): void {
  const part = `${path}.${randomUUID()}`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(part, text, { mode: 0o600, flag: "wx" });
    renameSync(part, path);
  } catch (error) {
    rmSync(part, { force: true });
    throw new CliError(`cannot write ${path}: ${messageOf(error)}`, EXIT.failed);
  }
}
