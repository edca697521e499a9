/** `pulumi-microvm renew-hosts`: gives the modules in hosts/ the versions that flake.lock pins. */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { printable } from "../../base/printable";
import { unlessThrown } from "../../contract/errors";
import { EXIT, failUsage } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { lockedFetcher } from "./init/nixText";
import { writeAtomically } from "./init/repository";

/** Finds a pin in the form in which `init` writes it. */
const pinPattern = (input: string): RegExp =>
  new RegExp(`(?<=^ *${input} = )builtins\\.\\w+ \\{[^{}]*\\}`, "m");

const KEEPS_OLD_MODULES =
  "keeps its old pin of pulumi-microvm, because flake.lock has no https address for it.\n" +
  "  Give that input one in flake.nix, run nix flake lock, and repeat this command.";

export function renewHostsCommand(terminal: Terminal, project: string): ExitCode {
  const modules = (unlessThrown(() => readdirSync(join(project, "hosts"))) ?? [])
    .filter((name) => name.endsWith(".nix"))
    .map((name) => `hosts/${name}`)
    .sort();
  if (modules.length === 0) {
    terminal.print("hosts/ has no module. A host with `system` in the site needs none.");
    return EXIT.done;
  }
  const lock = unlessThrown(() => readFileSync(join(project, "flake.lock"), "utf8")) ?? "";
  const microvm =
    unlessThrown(() => lockedFetcher(lock, "microvm")) ??
    failUsage(
      "flake.lock pins no input microvm that a host can fetch",
      "Add that input to flake.nix, and run: nix flake lock",
    );
  const ours = lockedFetcher(lock, "pulumi-microvm");
  // A host has no key for a Git server.
  const fetchable = ours?.includes('url = "https://') ? ours : undefined;
  let code: ExitCode = EXIT.done;
  for (const name of modules) {
    const file = join(project, name);
    const before = readFileSync(file, "utf8");
    let text = before.replace(pinPattern("microvm"), () => microvm);
    text = text.replace(pinPattern("pulumi-microvm"), (pin) => fetchable ?? pin);
    if (text !== before) writeAtomically(file, text, statSync(file).mode);
    const keepsOldPin = fetchable === undefined && pinPattern("pulumi-microvm").test(text);
    const unchanged = pinPattern("microvm").test(text) ? "is current" : "does not pin microvm.nix";
    const result = text === before ? unchanged : "is renewed. Commit it, and copy it to its host";
    if (text !== before || !keepsOldPin) terminal.print(`${printable(name)} ${result}.`);
    if (keepsOldPin) {
      terminal.print(`${printable(name)} ${KEEPS_OLD_MODULES}`);
      code = EXIT.findings;
    }
  }
  return code;
}
