/**
 * Messages about the resources of a Site. Its user knows the site file, not the properties. A
 * program that creates resources itself gets messages about each resource and its properties.
 */
import { wholeSiteKeyOf } from "../../contract/changes/siteWords";
import { parseUrn } from "../../base/urn";
import { containsSecret, reveal } from "../../base/wire";
import { siteOf } from "../../contract/components";
import type { Checked, InputFault } from "../lifecycle/resource";

/** The faults with their site keys, and without a property, which the engine would print. */
export function inSiteWords(urn: string, { inputs, faults }: Checked): InputFault[] {
  if (siteOf(urn) === undefined || faults.length === 0) return faults;
  const type = parseUrn(urn).type.split(":").pop() ?? "";
  const names = reveal(
    Object.fromEntries(Object.entries(inputs).filter(([, value]) => !containsSecret(value))),
  );
  // Another hypervisor is always another machine.
  const moves = faults.some(({ property }) => property === "host");
  return faults
    .filter(({ property }) => !moves || property !== "machineId")
    .map(({ property, reason }) => {
      const key = wholeSiteKeyOf(type, property, names);
      return key === undefined
        ? { property, reason }
        : { property: "", reason: `${key}: ${reason}` };
    });
}
