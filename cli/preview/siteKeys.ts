/** Properties of resources in the words of the site file. Pure. */
import { siteKeyOf } from "../../contract/changes/siteWords";
import { parseUrn } from "../../base/urn";
import type { Step } from "./events";

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: Step, path: string, named = path): { siteKey?: string } {
  const [, type = ""] = /^microvm:index:(.+)$/.exec(parseUrn(step.urn).type) ?? [];
  const siteKey = siteKeyOf(type, named);
  return siteKey === path ? {} : { siteKey };
}
