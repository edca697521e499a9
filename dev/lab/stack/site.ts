/** The lab's site, stacks/lab.yaml, and its flake. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument, type Document } from "yaml";
import { listNixFolders } from "../../../src/base/packageFiles";
import { checkout } from "../paths";

export const labSiteFile = join(checkout, "stacks", "lab.yaml");

export const readLabSite = (): Document => parseDocument(readFileSync(labSiteFile, "utf8"));

/** Needs neither the GitOps tree nor Flux. The nodes are Ready without a pod network. */
export function siteWithoutAddOns(): Document {
  const site = readLabSite();
  site.set("gitops", site.createNode({ seeds: { cilium: { skip: true } } }));
  return site;
}

/** Puts our NixOS modules into a copy of the lab's flake, which cannot read outside of itself. */
export function addModulesToFlake(flake: string): void {
  for (const part of [...listNixFolders(), "tests/nix"]) {
    cpSync(join(checkout, part), join(flake, "modules", part), { recursive: true });
  }
}
