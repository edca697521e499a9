/** Reads site files for tests that need no warnings. */
import { labSiteFile, siteWithoutAddOns } from "../lab/stack/site";
import { loadSiteWithWarnings, parseSiteWithWarnings } from "../site/load";
import type { SiteModel } from "../site/model";

export const loadSite = (file: string): SiteModel => loadSiteWithWarnings(file).model;

export const parseSite = (text: string, file: string): SiteModel =>
  parseSiteWithWarnings(text, file).model;

/** The lab's site without its add-ons, and without the disk for Ceph. */
export function plainLabSite() {
  const site = siteWithoutAddOns();
  site.deleteIn(["vms", "kw1", "volumes"]);
  return site;
}

export const plainLabModel = () => parseSite(plainLabSite().toString(), labSiteFile);
