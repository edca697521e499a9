/** The further checks of a tree that temporary clusters apply. A permanent stack has none. */
import type { SiteKind } from "../../site/traits";
import { findCommonFixedAddress, findCommonPoolBlock } from "../../temporaryClusters/gitops";

interface TreeChecks {
  fixedAddressIssue: typeof findCommonFixedAddress;
  poolBlockIssue: typeof findCommonPoolBlock;
}

export function treeChecks(site: SiteKind | undefined): TreeChecks {
  if (site?.copies === undefined) {
    return {
      fixedAddressIssue: () => undefined,
      poolBlockIssue: () => undefined,
    };
  }
  return {
    fixedAddressIssue: findCommonFixedAddress,
    poolBlockIssue: findCommonPoolBlock,
  };
}
