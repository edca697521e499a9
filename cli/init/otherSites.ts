/** The site files of the repository's other stacks. They may not be up yet. */
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { parseDocument } from "yaml";
import { stackOfCopy } from "../../contract/copies";
import type { Copy } from "../../contract/copies";
import { loadSiteWithWarnings } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { decode } from "../../site/parse/encoding";
import { SiteError } from "../../site/parse/issues";
import { copiesOf } from "./copies";

export interface OtherSite {
  stack: string;
  /** From the repository. */
  path: string;
  text: string;
  /** Undefined if the file has errors. */
  model: SiteModel | undefined;
}

/** A site with `copies` has one entry for each of them. */
export function otherSites(directory: string, project: string, own: string): OtherSite[] {
  const files = new Map(filesByStack(join(directory, "stacks"), /^(.+)\.ya?ml$/));
  for (const [stack, settings] of filesByStack(directory, /^Pulumi\.(.+)\.ya?ml$/)) {
    const site = parseDocument(readFileSync(settings, "utf8")).getIn(["config", `${project}:site`]);
    if (typeof site === "string") files.set(stack, resolve(directory, site));
  }
  const stacks = new Map([...files].map(([stack, file]) => [file, stack]));
  return [...stacks]
    .filter(([file, stack]) => stack !== own && isFile(file))
    .flatMap(([file, stack]): OtherSite[] => {
      const site = { path: relative(directory, file), text: decode(readFileSync(file)).text };
      const model = modelIn(file);
      if (model?.copies === undefined) return [{ ...site, stack, model }];
      return copiesOf(stack, model.copies.count).map((copy) => ({
        ...site,
        stack: stackOfCopy(copy),
        model: modelIn(file, copy),
      }));
    });
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function filesByStack(folder: string, pattern: RegExp): [stack: string, file: string][] {
  return readdirSync(folder).flatMap((name) => {
    const [stack, file] = [pattern.exec(name)?.[1], resolve(folder, name)];
    return stack !== undefined && isFile(file) ? [[stack, file]] : [];
  });
}

function modelIn(file: string, copy?: Copy): SiteModel | undefined {
  try {
    return loadSiteWithWarnings(file, copy).model;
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
