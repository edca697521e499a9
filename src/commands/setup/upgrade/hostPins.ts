/** How the modules in hosts/ get our modules. A host with its own configuration imports one. */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { unlessThrown } from "../../../contract/errors";
import { MODULE_COPY_FOLDER } from "../init/nixText";

/** Finds a pin in the form in which `init` writes it. */
export const hostPinPattern = (input: string): RegExp =>
  new RegExp(`(?<=^ *${input} = )builtins\\.\\w+ \\{[^{}]*\\}`, "m");

export const MODULE_COPY_PATH = `./${MODULE_COPY_FOLDER}`;

/** Their paths in the project, sorted. */
export const listHostModules = (project: string): string[] =>
  (unlessThrown(() => readdirSync(join(project, "hosts"))) ?? [])
    .filter((name) => name.endsWith(".nix"))
    .map((name) => `hosts/${name}`)
    .sort();

export interface OwnHostPin {
  name: string;
  /** The host needs vendor/pulumi-microvm beside its module. Otherwise, it fetches a commit. */
  importsCopy: boolean;
}

/** Only the modules that import ours. */
export function listOwnHostPins(project: string): OwnHostPin[] {
  return listHostModules(project).flatMap((name) => {
    const text = readFileSync(join(project, name), "utf8");
    const importsCopy = text.includes(`pulumi-microvm = ${MODULE_COPY_PATH};`);
    return importsCopy || hostPinPattern("pulumi-microvm").test(text) ? { name, importsCopy } : [];
  });
}
