/** `pulumi-microvm renew-hosts`: gives the modules in hosts/ the versions that flake.lock pins. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { tryReadFile } from "../../base/files";
import { printable } from "../../base/printable";
import { unlessThrown } from "../../contract/errors";
import { findOtherModuleFile } from "../../evaluation/ownModules";
import { EXIT, failUsage } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { lockedFetcher } from "./init/nixText";
import { VENDOR_DIRECTORY, writeAtomically } from "./init/repository";
import { MODULE_COPY_PATH, hostPinPattern, listHostModules } from "./upgrade/hostPins";

const KEEPS_OLD_MODULES =
  "keeps its old pin of pulumi-microvm, because flake.lock has no https address for it.\n" +
  "  Give that input one in flake.nix, run nix flake lock, and repeat this command.";

export interface RenewedHostModule {
  name: string;
  isRenewed: boolean;
  pinsMicrovm: boolean;
  /** Its host can get the present release neither by an address nor from a copy. */
  keepsOldPin: boolean;
}

export function renewHostsCommand(terminal: Terminal, project: string): ExitCode {
  if (listHostModules(project).length === 0) {
    terminal.print("hosts/ has no module. A host with `system` in the site needs none.");
    return EXIT.done;
  }
  if (readLockedFetcher(project, "microvm") === undefined) {
    failUsage(
      "flake.lock pins no input microvm that a host can fetch",
      "Add that input to flake.nix, and run: nix flake lock",
    );
  }
  const modules = renewHostModules(project);
  for (const { name, isRenewed, pinsMicrovm, keepsOldPin } of modules) {
    const unchanged = pinsMicrovm ? "is current" : "does not pin microvm.nix";
    const result = isRenewed ? "is renewed. Commit it, and copy it to its host" : unchanged;
    if (isRenewed || !keepsOldPin) terminal.print(`${printable(name)} ${result}.`);
    if (keepsOldPin) terminal.print(`${printable(name)} ${KEEPS_OLD_MODULES}`);
  }
  return modules.some(({ keepsOldPin }) => keepsOldPin) ? EXIT.findings : EXIT.done;
}

/** Replaces only the pins, so the user's edits stay. `root`: the package with the modules. */
export function renewHostModules(project: string, root?: string): RenewedHostModule[] {
  const microvm = readLockedFetcher(project, "microvm");
  const ours = findOwnSource(project, root);
  return listHostModules(project).map((name) => {
    const file = join(project, name);
    const before = readFileSync(file, "utf8");
    const text = before
      .replace(hostPinPattern("microvm"), (pin) => microvm ?? pin)
      .replace(hostPinPattern("pulumi-microvm"), (pin) => ours ?? pin);
    if (text !== before) writeAtomically(file, text, statSync(file).mode);
    return {
      name,
      isRenewed: text !== before,
      pinsMicrovm: hostPinPattern("microvm").test(text),
      keepsOldPin: ours === undefined && hostPinPattern("pulumi-microvm").test(text),
    };
  });
}

const readLockedFetcher = (project: string, input: string): string | undefined =>
  unlessThrown(() => lockedFetcher(tryReadFile(join(project, "flake.lock")) ?? "", input));

/** A host has no key for a Git server. Without an https address, it needs the copy in vendor/. */
function findOwnSource(project: string, root: string | undefined): string | undefined {
  const locked = readLockedFetcher(project, "pulumi-microvm");
  if (locked?.includes('url = "https://') === true) return locked;
  const hasCopy = findOtherModuleFile(join(project, VENDOR_DIRECTORY), root) === undefined;
  return hasCopy ? MODULE_COPY_PATH : undefined;
}
