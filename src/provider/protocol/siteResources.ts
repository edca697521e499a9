/**
 * Messages about the resources of a Site. Its user knows the site file, not the properties. A
 * program that creates resources itself gets messages about each resource and its properties.
 */
import { fullSiteKeyForProperty } from "../../contract/changes/siteWords";
import { parseUrn } from "../../base/urn";
import { containsSecret, revealSecrets } from "../../base/wire";
import { siteUrnPrefix } from "../../contract/components";
import type { CheckedInputs, InputFault } from "../lifecycle/resource";

/** The faults with their site keys, and without a property, which the engine would print. */
export function faultsWithSiteKeys(urn: string, { inputs, faults }: CheckedInputs): InputFault[] {
  if (siteUrnPrefix(urn) === undefined || faults.length === 0) return faults;
  const type = parseUrn(urn).type.split(":").pop() ?? "";
  const names = revealSecrets(
    Object.fromEntries(Object.entries(inputs).filter(([, value]) => !containsSecret(value))),
  );
  // Another hypervisor is always another machine.
  const moves = faults.some(({ property }) => property === "host");
  return faults
    .filter(({ property }) => !moves || property !== "machineId")
    .map(({ property, reason }) => {
      const key = fullSiteKeyForProperty(type, property, names);
      return key === undefined
        ? { property, reason }
        : { property: "", reason: `${key}: ${reason}` };
    });
}
