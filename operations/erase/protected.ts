/** Refuses a destroy that would delete what is protected. Pure. */
import { parseUrn } from "../../base/urn";
import { ownCommand } from "../../contract/commands";
import { shortList } from "../../contract/plural";
import type { SiteModel } from "../../site/model";
import { namesOfVm, protectsVolume } from "../../site/protection";
import type { ProtectedItems } from "../../site/protection";
import { urnLabel } from "../pulumi/urn";
import type { HostData } from "../../provider/commands/erase";
import type { StackState } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import { destroyedVolumes, hasHypervisorInput } from "./plan";

const NAMES_SHOWN = 8;

/** Throws for a protected resource, and for a protected volume whose image would not stay. */
export function refuseProtected(state: StackState, protection: ProtectedItems): void {
  const { stack } = parseUrn(state.prefix);
  if (protection.resources.length > 0) {
    const names = shortList(NAMES_SHOWN, protection.resources.map(urnLabel));
    throw new CliError(
      `the stack ${stack} protects ${names}; nothing was changed`,
      EXIT.blocked,
      "Set protect: false for them, run up, and repeat this command.",
    );
  }
  const volumes = destroyedVolumes(state)
    .filter(
      ({ vm, key, image }) => protection.vms.includes(vm) || protectsVolume(protection, key, image),
    )
    .map(({ key, onDelete }) => `${key} (onDelete: ${onDelete})`);
  if (volumes.length === 0) return;
  throw new CliError(
    `the site of ${stack} protects ${shortList(NAMES_SHOWN, volumes)}; nothing was changed`,
    EXIT.blocked,
    "If the data may go, remove protect from the volume and its VM. Then repeat this command.",
  );
}

/** Throws if only the state, which may be older, asks a destroy to delete data. */
export function refuseLossAgainstSite(state: StackState, site: SiteModel): void {
  const kept = site.vms.flatMap((vm) =>
    vm.volumes
      .filter(({ onDelete }) => onDelete !== "delete")
      .flatMap(({ name }) => namesOfVm(vm).map((owner) => `${owner}.${name}`)),
  );
  const losses = destroyedVolumes(state)
    .filter(({ key, onDelete }) => onDelete === "delete" && kept.includes(key))
    .map(({ key }) => `onDelete: delete for ${key}`);
  if (hasHypervisorInput(state, "erase")) losses.unshift("onDestroy: erase");
  if (site.onDestroy === "erase" || losses.length === 0) return;
  throw new CliError(
    `the state of ${parseUrn(state.prefix).stack} has ${shortList(NAMES_SHOWN, losses)}, but its ` +
      "site keeps that data; nothing was changed",
    EXIT.blocked,
    `If the data may go, set the same in the site. To keep it, first run: ${ownCommand("up")}`,
  );
}

/** Throws if the listed data is that of a VM which must be spared by now. */
export function refuseErasingSparedVms(
  { prefix }: StackState,
  hosts: readonly HostData[],
  { spared }: ProtectedItems,
): void {
  const erased = hosts
    .filter(({ erasedBy, scope }) => erasedBy !== "nobody" && !scope.isCopy)
    .flatMap(({ listing, scope }) => listing.vms.filter((vm) => !scope.spared?.includes(vm)));
  const names = erased.filter((vm) => spared.includes(vm));
  if (names.length === 0) return;
  throw new CliError(
    `the site of ${parseUrn(prefix).stack} protects, imports or shares the data of ` +
      `${shortList(NAMES_SHOWN, names)}; nothing was changed`,
    EXIT.blocked,
  );
}
