/** The site files of the repository's other stacks. They may not be up yet. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { stackFiles } from "../../base/stackFiles";
import { copyOfStack, stackOfCopy } from "../../contract/copies";
import { hasCopies } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { decode } from "../../site/parse/encoding";
import { modelsIn } from "../../site/stack";

export interface OtherSite {
  stack: string;
  file: string;
  /** From the repository. */
  path: string;
  text: string;
  /** Undefined if the file has errors. */
  model: SiteModel | undefined;
}

/** Reads the sites of all stacks but `own`. A site with `copies` has an entry for each copy. */
export function otherSites(directory: string, own: string): OtherSite[] {
  const files = [...stackFiles(directory)];
  // The settings of a copy may name the file of its site too.
  const sites = files.filter(
    ([stack, file]) =>
      !files.some(
        ([of, same]) => of === copyOfStack(stack)?.of && same === file && hasCopies(file),
      ),
  );
  return [...new Map(sites.map(([stack, file]) => [file, stack]))]
    .filter(([, stack]) => stack !== own)
    .flatMap(([file, stack]) => {
      const site = { file, path: relative(directory, file), text: decode(readFileSync(file)).text };
      return (modelsIn(file, stack) ?? [undefined]).map((model) => ({
        ...site,
        stack: model?.copy === undefined ? stack : stackOfCopy(model.copy),
        model,
      }));
    });
}

/** The hypervisor with this host key in each site that has it. */
export const entriesOf = (sites: readonly OtherSite[], hostKey: string) =>
  sites.flatMap(({ model, ...site }) => {
    const entry = model?.hypervisors.find(({ endpoint }) => endpoint.hostKey === hostKey);
    return model === undefined || entry === undefined ? [] : [{ ...site, model, entry }];
  });
