/** Properties of resources in the words of the site file. Pure. */
import { siteKeyForProperty } from "../../contract/changes/siteWords";
import type { EngineStep } from "../pulumi/events";
import { ownResourceType } from "../pulumi/resources";

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: EngineStep, path: string, named = path): { siteKey?: string } {
  const siteKey = siteKeyForProperty(ownResourceType(step) ?? "", named);
  return siteKey === path ? {} : { siteKey };
}
