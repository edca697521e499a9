/** Refuses a destroy that would delete what is protected. Pure. */
import { parseUrn } from "../../base/urn";
import { findDestroyAgainstSite } from "../../contract/keptBySite";
import { shortList } from "../../contract/plural";
import type { SiteModel } from "../../site/model";
import { listKeptBySite } from "../../site/protection";
import type { ProtectedItems } from "../../site/protection";
import { urnLabel } from "../pulumi/urn";
import type { HostData } from "../../provider/commands/erase";
import type { StackState } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import { destroyedVolumes, erasesOnDestroy } from "./plan";

const NAMES_SHOWN = 8;

/** Throws if the state protects a resource. */
export function refuseProtected(state: StackState, { resources }: ProtectedItems): void {
  if (resources.length === 0) return;
  const names = shortList(NAMES_SHOWN, resources.map(urnLabel));
  throw new CliError(
    `the stack ${parseUrn(state.prefix).stack} protects ${names}; nothing was changed`,
    EXIT.blocked,
    "Set protect: false for them, run up, and repeat this command.",
  );
}

/** Throws if the site keeps data that would go. `erase`: the user asks to erase all of it. */
export function refuseLossAgainstSite(state: StackState, site: SiteModel, erase: boolean): void {
  const kept = listKeptBySite(site);
  const fault = findDestroyAgainstSite(
    parseUrn(state.prefix).stack,
    { ...kept, allowsErasure: erase || kept.allowsErasure },
    { volumes: destroyedVolumes(state), isErased: erasesOnDestroy(state) },
  );
  if (fault === undefined) return;
  throw new CliError(`${fault.what}; nothing was changed`, EXIT.blocked, fault.remedy);
}

/** Throws if the listed data is that of a VM which must be spared by now. */
export function refuseErasingSparedVms(
  { prefix }: StackState,
  hosts: readonly HostData[],
  { spared }: ProtectedItems,
): void {
  const erased = hosts
    .filter(({ erasedBy, scope }) => erasedBy !== "nobody" && !scope.hasLease)
    .flatMap(({ listing, scope }) => listing.vms.filter((vm) => !scope.spared?.includes(vm)));
  const names = erased.filter((vm) => spared.includes(vm));
  if (names.length === 0) return;
  throw new CliError(
    `the site of ${parseUrn(prefix).stack} protects, imports or shares the data of ` +
      `${shortList(NAMES_SHOWN, names)}; nothing was changed`,
    EXIT.blocked,
  );
}
