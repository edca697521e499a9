/** Properties of resources in the words of the site file. Pure. */
import { parseUrn } from "../../base/urn";
import { siteKeyForProperty } from "../../contract/changes/siteWords";
import type { EngineStep } from "../pulumi/events";

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: EngineStep, path: string, named = path): { siteKey?: string } {
  const [, type = ""] = /^microvm:index:(.+)$/.exec(parseUrn(step.urn).type) ?? [];
  const siteKey = siteKeyForProperty(type, named);
  return siteKey === path ? {} : { siteKey };
}
