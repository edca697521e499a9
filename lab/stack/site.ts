/** The lab's site, stacks/lab.yaml. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument, type Document } from "yaml";
import { checkout } from "../paths";

export const labSiteFile = join(checkout, "stacks", "lab.yaml");

export const readLabSite = (): Document => parseDocument(readFileSync(labSiteFile, "utf8"));

/** Needs neither the GitOps tree nor Flux. The nodes are Ready without a pod network. */
export function siteWithoutAddOns(): Document {
  const site = readLabSite();
  site.set("gitops", site.createNode({ seeds: { cilium: { skip: true } } }));
  return site;
}
