/** Compares temporary clusters with the other sites of the repository. It reads their files. */
import { shownPath } from "../../base/project";
import { shellWord } from "../../base/shell";
import { siteFilesByStack } from "../../base/stackFiles";
import { ownProjectCommand } from "../../contract/commands";
import { temporaryStackName, parseTemporaryStackName } from "../contract/stackNames";
import type { NumberedCluster } from "../contract/stackNames";
import { hasTemporaryClustersKey, locateSiteIssues, tryLoadSites } from "../../site/load";
import type { LoadedSite } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { SiteError } from "../../site/parse/issues";
import type { Issue } from "../../site/parse/issues";
import { findNeighbourConflict } from "./neighbours";
import { beyondCount, temporarySiteIssue } from "./rules";

/** Adds the conflicts as warnings, or throws a SiteError. `isStrict`: as for `loadStackSite`. */
export function compareWithOtherSites(
  site: { file: string; project?: string; copy?: NumberedCluster },
  loaded: LoadedSite,
  isStrict: boolean,
): LoadedSite {
  const { project, copy } = site;
  const file = shownPath(site.file);
  if (loaded.model.copies === undefined && !isStrict) return loaded;
  const all = project === undefined ? [] : [...siteFilesByStack(project)];
  const others = new Map(all.filter(([, one]) => shownPath(one) !== file));
  if (loaded.model.copies === undefined) {
    const taken = takenByTemporaryClusters(loaded.model, others);
    if (taken.length === 0) return loaded;
    return { ...loaded, warnings: [...loaded.warnings, ...locateSiteIssues(file, taken)] };
  }
  const { count } = loaded.model.copies;
  const issues = takenNames(loaded.copies, others);
  if (isStrict && copy !== undefined && copy.number > count) issues.push(beyondCount(copy, count));
  const own = copy === undefined ? loaded.copies : [loaded.model];
  const found = isStrict && issues.length === 0 ? compare(own, others) : [];
  issues.push(...found.filter(({ isCertain }) => isCertain));
  if (issues.length > 0) throw new SiteError(locateSiteIssues(file, issues));
  return { ...loaded, warnings: [...loaded.warnings, ...locateSiteIssues(file, found)] };
}

/** Only warnings: a temporary cluster never blocks a lasting stack. */
function takenByTemporaryClusters(
  lasting: SiteModel,
  others: ReadonlyMap<string, string>,
): Issue[] {
  return [...others].flatMap(([stack, file]) => {
    const temporaryClusters =
      parseTemporaryStackName(stack) === undefined && hasTemporaryClustersKey(file) === true
        ? tryLoadSites(file, stack)
        : [];
    const clash = findNeighbourConflict(temporaryClusters ?? [], [lasting]);
    if (clash === undefined) return [];
    const remedy = "change it in one of the two files, unless they are in separate networks";
    return temporarySiteIssue(
      ["vms"],
      `in ${shownPath(file)}, ${clash}, which this site has`,
      remedy,
    );
  });
}

/** The stack with its own file keeps the name, because it may be a lasting one. */
function takenNames(
  temporaryClusters: readonly SiteModel[],
  others: ReadonlyMap<string, string>,
): Issue[] {
  return temporaryClusters.flatMap(({ copy }) => {
    const file = copy && others.get(temporaryStackName(copy));
    if (copy === undefined || file === undefined) return [];
    const what =
      `${temporaryStackName(copy)} cannot be a temporary cluster: ` +
      `it has the site ${shownPath(file)}`;
    const remedy = "rename the site with copies, or that file if no stack was deployed from it";
    return temporarySiteIssue(["copies", "count"], what, remedy);
  });
}

/** Sites without a common host may be in separate networks with the same addresses. */
function compare(temporaryClusters: readonly SiteModel[], others: ReadonlyMap<string, string>) {
  const keys = new Set(temporaryClusters[0]?.hypervisors.map(({ endpoint }) => endpoint.hostKey));
  // The temporary clusters of another site may name its file too. Its own stack has the shortest
  // name.
  const longestFirst = [...others].sort(([a], [b]) => b.length - a.length);
  const stacks = new Map(longestFirst.map(([stack, file]) => [shownPath(file), stack]));
  return [...stacks].flatMap(([file, stack]) => {
    const issue = (isCertain: boolean, what: string, remedy: string) => [
      { ...temporarySiteIssue(["copies"], what, remedy), isCertain },
    ];
    const models = tryLoadSites(file, stack);
    if (models === undefined) {
      const what = `${file} has errors, so the temporary clusters are not compared with it`;
      return issue(false, what, `run: ${ownProjectCommand(`validate --site ${shellWord(file)}`)}`);
    }
    const common = models[0]?.hypervisors.filter(({ endpoint }) => keys.has(endpoint.hostKey));
    const { name } = common?.find(({ shared }) => !shared) ?? {};
    const clash = findNeighbourConflict(temporaryClusters, models);
    const isNear = common?.length !== 0;
    const unless = isNear ? "" : ", unless the two sites are in separate networks";
    return [
      ...(name === undefined
        ? []
        : issue(true, `${file} does not share ${name}`, "set shared: true there, and run its up")),
      ...(clash === undefined
        ? []
        : issue(isNear, `${clash}, which ${file} has`, `change it in this file${unless}`)),
    ];
  });
}
