/** The add-ons that a plan brings into the cluster. Pure. */
import { parseUrn } from "../../base/urn";
import type { Step } from "./events";
import type { AddOn } from "./model";
import { isCreation, textOf } from "./plan";
import { at } from "./values";

export function newAddOns(steps: readonly Step[]): AddOn[] {
  return steps
    .filter(isCreation)
    .flatMap(addOnOf)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function addOnOf({ urn, after }: Step): AddOn[] {
  const input = (path: string): string => textOf(at(after?.inputs, path));
  const place = `in namespace ${input("namespace")}`;
  switch (parseUrn(urn).type) {
    case "microvm:index:Seed": {
      const chart = input("chart.name") || input("chart.url") || input("chart.path");
      const text = `chart ${chart} ${input("chart.version")} ${place}`;
      return [{ name: input("releaseName"), text }];
    }
    case "microvm:index:FluxControllers":
      return [{ name: "flux", text: `its controllers ${place}` }];
    default:
      return [];
  }
}
