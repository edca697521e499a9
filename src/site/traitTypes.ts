/** The values in which kinds of sites differ. traits.ts gives those of a site. */
import type { FaultAndRemedy } from "../contract/faults";
import type { Issue } from "./parse/issues";

/** Each address of the site file stands for `count` addresses, which are `addressStep` apart. */
export interface AddressSpread {
  count: number;
  addressStep: number;
}

export interface SiteTraits {
  /** False if the model is only the pattern of other stacks, and has no VMs itself. */
  hasMachines: boolean;
  /** The cluster and the site get backups. Otherwise, only the PVCs can have some. */
  isRecoverable: boolean;
  /** It deploys the newest commit of its branch. Otherwise, it may deploy any commit. */
  followsBranch: boolean;
  /** The names of its VMs differ from those in the site file. */
  renamesVms: boolean;
  /** Only if the model stands for several stacks. */
  spread: AddressSpread | undefined;
  /** The addresses that it uses beside those of its VMs and its cluster. */
  furtherAddresses: readonly string[];
  /** Follows a number of VMs in a message, if several stacks have that many. */
  inEachStackText: string;
  /** Why `recover` refuses the site. */
  recoveryRefusal: FaultAndRemedy | undefined;
  /** Why a run of this stack refuses the site. */
  findDeployRefusal: (stack: string) => Issue | undefined;
}
