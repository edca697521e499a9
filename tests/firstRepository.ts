/** The repository that the first guides leave, and the edits of later pages. */
import { appendFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { parse, parseDocument } from "yaml";
import { z } from "zod";
import { blocks, overlaid, read } from "./documents";

/** The template's site, with the range that `init` adds, and the hosts that the pages name. */
export function firstSite(): string {
  const site = parseDocument(read("templates/site/stacks/prod.yaml"));
  const hosts = z.object({ hypervisors: z.object({ hv1: z.looseObject({}) }) });
  const { hv1 } = hosts.parse(parse(site.toString())).hypervisors;
  for (const number of [2, 3]) {
    const address = `192.0.2.1${number}`;
    const host = { ...structuredClone(hv1), address, hostIp: `${address}/24` };
    site.setIn(["hypervisors", `hv${number}`], host);
  }
  site.setIn(["cluster", "loadBalancer"], { range: "192.0.2.202-192.0.2.211" });
  return site.toString();
}

/** Writes the manifests of a text into the tree at `root`. Returns the site with its edits. */
export function followEdits(text: string, root: string, site: string): string {
  let edited = site;
  for (const block of blocks(text, "yaml")) {
    const [, folder, name = ""] = /^# (gitops\/\S+)\/(\S+)\n/.exec(block) ?? [];
    if (folder === undefined) {
      edited = overlaid(edited, block);
      continue;
    }
    const file = join(root, folder, name);
    const list = join(root, folder, "kustomization.yaml");
    if (!existsSync(file)) appendFileSync(list, `  - ${name}\n`);
    appendFileSync(file, block);
  }
  return edited;
}
