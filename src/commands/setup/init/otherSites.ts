/** The site files of the repository's other stacks. They may not be up yet. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { isSiteModule } from "../../../base/project";
import { siteFilesByStack } from "../../../base/stackFiles";
import { decodeUtfText } from "../../../base/utfText";
import { unlessThrown } from "../../../contract/errors";
import type { SiteModel } from "../../../site/model";
import { isPatternFile, patternStackOf, stackOfModel, tryLoadSites } from "../../../site/stack";
import { siteModuleAsYaml } from "./siteModule";

export interface OtherSiteFile {
  stack: string;
  file: string;
  /** From the repository. */
  path: string;
  text: string;
  /** Undefined if the file has errors. */
  model: SiteModel | undefined;
}

/** Reads the sites of all stacks but `own`. A site of several stacks has an entry for each. */
export function readOtherSites(directory: string, own: string): OtherSiteFile[] {
  const files = [...siteFilesByStack(directory)];
  // The settings of such a stack may name the file of its site too.
  const sites = files.filter(
    ([stack, file]) =>
      !files.some(
        ([of, same]) =>
          of !== stack && of === patternStackOf(stack) && same === file && isPatternFile(file),
      ),
  );
  return [...new Map(sites.map(([stack, file]) => [file, stack]))]
    .filter(([, stack]) => stack !== own)
    .flatMap(([file, stack]) => {
      const models = tryLoadSites(file, stack);
      const site = { file, path: relative(directory, file), text: readSiteText(file) };
      return (models ?? [undefined]).map((model) => ({
        ...site,
        stack: stackOfModel(stack, model),
        model,
      }));
    });
}

/** The YAML of a site. For a module that fails, its source is all that is known. */
function readSiteText(file: string): string {
  const exported = isSiteModule(file) ? unlessThrown(() => siteModuleAsYaml(file)) : undefined;
  return exported ?? decodeUtfText(readFileSync(file));
}

export const entriesWithHostKey = (sites: readonly OtherSiteFile[], hostKey: string) =>
  sites.flatMap(({ model, ...site }) => {
    const entry = model?.hypervisors.find(({ endpoint }) => endpoint.hostKey === hostKey);
    return model === undefined || entry === undefined ? [] : [{ ...site, model, entry }];
  });
