/** Properties of resources in the words of the site file. Pure. */
import { siteKeyOf } from "../../contract/changes/siteWords";
import { parseUrn } from "../../base/urn";
import type { Step } from "./events";
import { at } from "./values";

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: Step, path: string): { siteKey?: string } {
  const [, type = ""] = /^microvm:index:(.+)$/.exec(parseUrn(step.urn).type) ?? [];
  const siteKey = siteKeyOf(type, withVmName(step, path));
  return siteKey === path ? {} : { siteKey };
}

/** A Hypervisor has a list of its VMs. An index stays if another VM has moved to it. */
function withVmName({ before, after }: Step, path: string): string {
  const [entry] = /^wants\[\d+\]/.exec(path) ?? [];
  if (entry === undefined) return path;
  const found = [before, after].map((state) => at(state?.inputs ?? {}, `${entry}.name`));
  const [name, other] = new Set(found.filter((one) => typeof one === "string"));
  if (name === undefined || other !== undefined) return path;
  return `wants.${name}${path.slice(entry.length)}`;
}
