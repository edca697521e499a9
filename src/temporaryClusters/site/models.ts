/** The models of the temporary clusters of a site. Each passes the rules of any site. Pure. */
import type { Paths } from "../../site/flakePath";
import type { SiteModel } from "../../site/model";
import type { Issue } from "../../site/parse/issues";
import { missingIssue, draftToModel } from "../../site/parse/value";
import { resolveSiteDraft } from "../../site/resolve";
import type { SiteDraft } from "../../site/resolve";
import { checkSiteRules } from "../../site/rules";
import { numbersUpTo } from "../../site/vm/count";
import { siteFileForNumber, applyTemporaryNames } from "./resolve";
import { beyondCount, checkAllClustersFit, checkTemporarySiteRules } from "./rules";
import { MAX_TEMPORARY_CLUSTERS } from "./schema";

/**
 * Builds the model of each temporary cluster from a draft without issues. `model` is the one with
 * `number`, or else the site as written. A number beyond `count` lets commands reach a temporary
 * cluster after it was lowered.
 */
export function buildTemporaryModels(
  site: SiteDraft,
  paths: Paths,
  { of, number }: { of: string; number?: number },
): { model: SiteModel; copies: SiteModel[] } | { issues: Issue[] } {
  const count = site.copies?.count.value;
  if (count === undefined)
    return { issues: [missingIssue(["copies"], "set count and addressStep")] };
  const copies = modelsUpTo(site, paths, of, count);
  if ("issues" in copies) return copies;
  if (number === undefined) return { model: draftToModel(site), copies };
  const all =
    number > count && number <= MAX_TEMPORARY_CLUSTERS
      ? modelsUpTo(site, paths, of, number)
      : copies;
  const model = "issues" in all ? undefined : all[number - 1];
  return model === undefined ? { issues: [beyondCount({ of, number }, count)] } : { model, copies };
}

/** Or the issues of the first temporary cluster that has some. */
function modelsUpTo(
  site: SiteDraft,
  paths: Paths,
  of: string,
  count: number,
): SiteModel[] | { issues: Issue[] } {
  const faults = checkAllClustersFit(site, { of, number: count });
  if (faults.length > 0) return { issues: faults };
  const models: SiteModel[] = [];
  for (const number of numbersUpTo(count)) {
    const temporary = { of, number };
    const draft = resolveSiteDraft(siteFileForNumber(site, number), paths, temporary);
    const issues = checkSiteRules(draft, checkTemporarySiteRules(draft)).map((one) => ({
      ...one,
      what: `in temporary cluster ${number}, ${one.what}`,
    }));
    if (issues.length > 0) return { issues };
    models.push(applyTemporaryNames(temporary, draftToModel(draft)));
  }
  return models;
}
