/** Reads site files for tests that need no warnings. */
import { labSiteFile, siteWithoutAddOns } from "../dev/lab/stack/site";
import { loadSiteWithWarnings, parseSiteWithWarnings } from "../src/site/load";
import type { SiteModel } from "../src/site/model";
import type { LoadedSite } from "../src/site/load";
import { checkSiteModel } from "../src/site/modelRules";

export const loadSite = (file: string): SiteModel => checkedModel(loadSiteWithWarnings(file));

export const parseSite = (text: string, file: string): SiteModel =>
  checkedModel(parseSiteWithWarnings(text, file));

/** Proves with the site of each test that `Site` accepts what the loader accepts. */
function checkedModel({ model, copies }: LoadedSite): SiteModel {
  const issues = [model, ...copies].flatMap((one) => checkSiteModel(one, one.gitOps?.seeds));
  if (issues.length > 0) throw new Error(`Site refuses a loaded model: ${JSON.stringify(issues)}`);
  return model;
}

/** The lab's site without its add-ons, the disk for Ceph, and the networks of real pods. */
export function plainLabSite() {
  const site = siteWithoutAddOns();
  site.deleteIn(["vms", "kw1", "volumes"]);
  site.deleteIn(["cluster", "network"]);
  return site;
}

export const plainLabModel = () => parseSite(plainLabSite().toString(), labSiteFile);
