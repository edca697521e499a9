/** The site files of all stacks of a project, without Pulumi. The stacks may not exist. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseDocument } from "yaml";
import { nodeErrorCode, unlessThrown } from "../contract/errors";
import { findProjectFile } from "./project";

const SETTINGS = /^Pulumi\.(.+)\.ya?ml$/;

export const stacksWithSettings = (project: string): string[] => [
  ...new Map(filesByStack(project, SETTINGS)).keys(),
];

/** Stack -> `site` of its Pulumi.STACK.yaml, or else stacks/STACK.yaml. Only files that exist. */
export function siteFilesByStack(project: string): Map<string, string> {
  const name = textIn(findProjectFile(project) ?? "", "name") ?? "";
  const files = new Map(filesByStack(join(project, "stacks"), /^(.+)\.ya?ml$/));
  for (const [stack, settings] of filesByStack(project, SETTINGS)) {
    const site = siteIn(settings, name);
    if (site !== undefined) files.set(stack, resolve(project, site));
  }
  return new Map([...files].filter(([, file]) => mayBeFile(file)));
}

/** The result of a read. Undefined only if the path does not exist. */
function ifPresent<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (nodeErrorCode(error) === "ENOENT" || nodeErrorCode(error) === "ENOTDIR") return undefined;
    throw error;
  }
}

/** A file that cannot be examined counts, so that its reader reports it. */
function mayBeFile(file: string): boolean {
  return unlessThrown(() => ifPresent(() => statSync(file).isFile()) ?? false) ?? true;
}

/** Settings that cannot be read stand for their site, so that its reader reports them. */
function siteIn(settings: string, project: string): string | undefined {
  try {
    return textIn(settings, "config", `${project}:site`) ?? textIn(settings, "config", "site");
  } catch {
    return settings;
  }
}

/** Another process may remove the settings of a copy at any time. */
function textIn(file: string, ...path: string[]): string | undefined {
  const value = ifPresent(() => parseDocument(readFileSync(file, "utf8")).getIn(path));
  return typeof value === "string" ? value : undefined;
}

/** .yaml comes after .yml, so that it wins. */
function filesByStack(folder: string, pattern: RegExp): [stack: string, file: string][] {
  const names = ifPresent(() => readdirSync(folder)) ?? [];
  return names
    .sort((a, b) => Number(a.endsWith(".yaml")) - Number(b.endsWith(".yaml")))
    .flatMap((name) => {
      const stack = pattern.exec(name)?.[1];
      return stack === undefined ? [] : [[stack, resolve(folder, name)]];
    });
}
