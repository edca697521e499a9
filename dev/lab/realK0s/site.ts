/** The lab's site and flake for a real k0s. They are copies, in the lab's directory. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isMap, parseDocument, visit, type Document } from "yaml";
import { minorOf } from "../../../src/clients/k0s/members";
import { labSource, stateDirectory } from "../paths";
import { addModulesToFlake, siteWithoutAddOns } from "../stack/site";
import { IMAGE_SETTINGS } from "./images";

/** In the lab's own range of addresses, as in stacks/lab.yaml. */
export const NETWORKS = { pods: "198.19.0.0/17", services: "198.19.128.0/17" };

/** A release of k0s unpacks its programs there. A volume uses only the space that is written. */
const VAR_SIZE = "2GiB";

export const realK0sDirectory = join(stateDirectory, "real-k0s");

export const siteFileIn = (directory: string): string => join(directory, "site.yaml");

/**
 * Writes both for a k0s. `program`: its path in a guest. A site that exists keeps its edits, so a
 * call with a newer k0s prepares an upgrade.
 */
export function writeSite(directory: string, k0s: { version: string; program: string }): void {
  const flake = join(directory, "flake");
  rmSync(flake, { recursive: true, force: true });
  cpSync(join(labSource, "flake"), flake, { recursive: true });
  addModulesToFlake(flake);
  writeFileSync(join(flake, "real-k0s.json"), JSON.stringify({ ...k0s, ...IMAGE_SETTINGS }));

  const file = siteFileIn(directory);
  const site = existsSync(file) ? parseDocument(readFileSync(file, "utf8")) : firstSite();
  site.setIn(["cluster", "k0sVersion"], `1.${minorOf(k0s.version)}`);
  writeFileSync(file, site.toString());
}

/** The add-ons have no images here. Each node has a bridge instead of Cilium. */
function firstSite(): Document {
  const site = siteWithoutAddOns();
  // The comments are about the original.
  visit(site, { Node: (_, node) => void (node.commentBefore = null) });
  site.set("flake", "path:./flake");
  for (const name of keysIn(site, "profiles")) {
    site.setIn(["profiles", name, "volumes", "var", "size"], VAR_SIZE);
  }
  for (const name of keysIn(site, "hypervisors")) site.deleteIn(["hypervisors", name, "disk"]);
  return site;
}

function keysIn(site: Document, key: string): string[] {
  const map = site.get(key);
  return isMap(map) ? map.items.map((item) => String(item.key)) : [];
}
