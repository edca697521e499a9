/** The site files of the repository's other stacks. They may not be up yet. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { siteFilesByStack } from "../../base/stackFiles";
import { parseCopyStackName, copyStackName } from "../../contract/copies";
import { hasCopiesKey } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { decode } from "../../site/parse/encoding";
import { tryLoadSites } from "../../site/stack";

export interface OtherSiteFile {
  stack: string;
  file: string;
  /** From the repository. */
  path: string;
  text: string;
  /** Undefined if the file has errors. */
  model: SiteModel | undefined;
}

/** Reads the sites of all stacks but `own`. A site with `copies` has an entry for each copy. */
export function readOtherSites(directory: string, own: string): OtherSiteFile[] {
  const files = [...siteFilesByStack(directory)];
  // The settings of a copy may name the file of its site too.
  const sites = files.filter(
    ([stack, file]) =>
      !files.some(
        ([of, same]) => of === parseCopyStackName(stack)?.of && same === file && hasCopiesKey(file),
      ),
  );
  return [...new Map(sites.map(([stack, file]) => [file, stack]))]
    .filter(([, stack]) => stack !== own)
    .flatMap(([file, stack]) => {
      const site = { file, path: relative(directory, file), text: decode(readFileSync(file)).text };
      return (tryLoadSites(file, stack) ?? [undefined]).map((model) => ({
        ...site,
        stack: model?.copy === undefined ? stack : copyStackName(model.copy),
        model,
      }));
    });
}

export const entriesWithHostKey = (sites: readonly OtherSiteFile[], hostKey: string) =>
  sites.flatMap(({ model, ...site }) => {
    const entry = model?.hypervisors.find(({ endpoint }) => endpoint.hostKey === hostKey);
    return model === undefined || entry === undefined ? [] : [{ ...site, model, entry }];
  });
