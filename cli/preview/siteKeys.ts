/** Properties of resources in the words of the site file. Pure. */
import { siteKeyForProperty } from "../../contract/changes/siteWords";
import { parseUrn } from "../../base/urn";
import type { EngineStep } from "./events";

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: EngineStep, path: string, named = path): { siteKey?: string } {
  const [, type = ""] = /^microvm:index:(.+)$/.exec(parseUrn(step.urn).type) ?? [];
  const siteKey = siteKeyForProperty(type, named);
  return siteKey === path ? {} : { siteKey };
}
