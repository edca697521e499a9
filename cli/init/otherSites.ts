/** The site files of the repository's other stacks. They may not be up yet. */
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { parseDocument } from "yaml";
import { loadSiteWithWarnings } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { decode } from "../../site/parse/encoding";
import { SiteError } from "../../site/parse/issues";

export interface OtherSite {
  stack: string;
  /** From the repository. */
  path: string;
  text: string;
  /** Undefined if the file has errors. */
  model: SiteModel | undefined;
}

export function otherSites(directory: string, project: string, own: string): OtherSite[] {
  const files = new Map(filesByStack(join(directory, "stacks"), /^(.+)\.ya?ml$/));
  for (const [stack, settings] of filesByStack(directory, /^Pulumi\.(.+)\.ya?ml$/)) {
    const site = parseDocument(readFileSync(settings, "utf8")).getIn(["config", `${project}:site`]);
    if (typeof site === "string") files.set(stack, resolve(directory, site));
  }
  const stacks = new Map([...files].map(([stack, file]) => [file, stack]));
  return [...stacks]
    .filter(([file, stack]) => stack !== own && isFile(file))
    .map(([file, stack]) => ({
      stack,
      path: relative(directory, file),
      text: decode(readFileSync(file)).text,
      model: modelIn(file),
    }));
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function filesByStack(folder: string, pattern: RegExp): [stack: string, file: string][] {
  return readdirSync(folder).flatMap((name) => {
    const [stack, file] = [pattern.exec(name)?.[1], resolve(folder, name)];
    return stack !== undefined && isFile(file) ? [[stack, file]] : [];
  });
}

function modelIn(file: string): SiteModel | undefined {
  try {
    return loadSiteWithWarnings(file).model;
  } catch (error) {
    if (error instanceof SiteError) return undefined;
    throw error;
  }
}

/** The entries of one machine. Its host key identifies it. */
export const entriesOf = (sites: readonly OtherSite[], hostKey: string) =>
  sites.flatMap(({ model, ...site }) => {
    const entry = model?.hypervisors.find(({ endpoint }) => endpoint.hostKey === hostKey);
    return model === undefined || entry === undefined ? [] : [{ ...site, model, entry }];
  });
