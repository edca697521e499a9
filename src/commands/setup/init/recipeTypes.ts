/** The values in which `init` treats kinds of sites differently. recipe.ts chooses them. */
import type { SiteModel } from "../../../site/model";
import type { AddressSpread } from "../../../site/traits";

/** What the site adds to the next steps that `init` prints. */
export interface RecipeSteps {
  notes: string[];
  /** They replace the first `up`. */
  commands: string[];
}

export interface SiteRecipe {
  /** How many stacks share the room of each host. */
  stackCount: number;
  /** The stacks that are deployed from the site, beside its own. */
  furtherStacks: (stack: string) => string[];
  /** The spread of a new site with this step. */
  spreadWith: (addressStep: number) => AddressSpread | undefined;
  /** The steps to try first, because they leave room beside the VMs. The largest comes first. */
  widerSteps: (vms: number, services: number) => number[];
  /** The keys that a new site file gets for its spread. */
  siteKeys: (spread: AddressSpread | undefined) => object;
  /** The numbers of controllers to propose, the best first. */
  controllerCounts: number[];
  /** How many addresses a cluster gets for its Services, if the network has room. */
  serviceAddressCount: number;
  canForwardPorts: boolean;
  /** The names that its cluster cannot have, from the preferred name and those on the hosts. */
  takenClusterNames: (preferred: string[], onHosts: string[]) => string[];
  /** It tests the apps of another stack. So it has no apps, and a key that opens no other stack. */
  borrowsApps: boolean;
  /** Whether it gets the workflow at this path. */
  hasWorkflow: (path: string) => boolean;
  /** Sites of one family share their workflows. */
  family: string;
  /** The words of messages. Absent for a site with one stack. */
  texts?: {
    inEachStack: string;
    fewerStacks: string | false;
    addressesHeading: string;
    forEachStack: (addressStep: number) => string;
  };
  nextSteps?: (model: SiteModel, stack: string, keyFile: string | undefined) => RecipeSteps;
}
