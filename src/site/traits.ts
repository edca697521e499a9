/**
 * What differs between a permanent stack and a temporary cluster, as values that say what to do.
 * Other code reads these values, and never asks for the kind of a site. Pure.
 */
import { temporaryTraits } from "../temporaryClusters/site/traits";
import type { SiteKind } from "../temporaryClusters/site/traits";
import type { AddressSpread, SiteTraits } from "./traitTypes";

export { findStackKindChange } from "../temporaryClusters/site/traits";

export type { AddressSpread, SiteKind };

const PERMANENT: SiteTraits = {
  hasMachines: true,
  isRecoverable: true,
  followsBranch: true,
  renamesVms: false,
  spread: undefined,
  furtherAddresses: [],
  inEachStackText: "",
  recoveryRefusal: undefined,
  findDeployRefusal: () => undefined,
};

/** Without a model, as for a site file with errors, the traits are those of a permanent stack. */
export const siteTraits = (site: SiteKind | undefined): SiteTraits =>
  site?.copies === undefined && site?.copy === undefined ? PERMANENT : temporaryTraits(site);
