/**
 * Decides what a site has lost. Pure. Whatever could not be read counts as surviving.
 *
 * Example: hv2 has `forget: true`, and the site now has kc1 and kw2 on hv1, which lacks them. So
 * both VMs are lost. kc1 was the only controller, so the cluster is lost too.
 */
import { quorumSize } from "../../clients/k0s/members";
import { ownCommand } from "../../contract/commands";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import type { SurveyedHost, SurveyedMember } from "../../provider/operations";
import { CliError, EXIT } from "../errors";

export interface PlacedVm {
  name: string;
  host: string;
  address: string;
}

/** What the state has of the site. */
export interface RecordedSite {
  hosts: Record<string, { machineId: string; hasSameKey: boolean }>;
  /** VM -> its host. */
  vms: Record<string, string>;
  /** The addresses of the controllers. */
  controllers: string[];
  caFingerprint: string | undefined;
}

export interface SiteSurvey {
  /** The hosts with `forget: true`. */
  forgotten: string[];
  /** Those that have answered. */
  hosts: SurveyedHost[];
  /** As the site places them. */
  vms: PlacedVm[];
  members: SurveyedMember[];
  /** Undefined without a state. */
  recorded: RecordedSite | undefined;
}

export interface SiteLosses {
  /** Forgotten hosts that the state still has. */
  gone: string[];
  /** Hosts that are not the machine, or lack the disk, that the state has recorded. */
  reinstalled: string[];
  /** The VMs that no host has. */
  newVms: PlacedVm[];
  /** The VMs that the site leaves on a forgotten host. */
  unreplaced: PlacedVm[];
  isClusterLost: boolean;
}

export function refuseRecovery(what: string, remedy: string): never {
  throw new CliError(`${what}; nothing was changed`, EXIT.blocked, remedy);
}

/** `lostDisks`: the hosts of which the user says that their disk is lost. */
export function findSiteLosses(survey: SiteSurvey, lostDisks: readonly string[]): SiteLosses {
  const { forgotten, hosts, vms, recorded } = survey;
  const absent = vms.filter(({ name, host }) => {
    const own = hosts.find((one) => one.name === host);
    return own === undefined ? forgotten.includes(host) : !(name in own.vms);
  });
  const losses = {
    gone: forgotten.filter((name) => recorded?.hosts[name] !== undefined),
    reinstalled: hosts
      .filter((one) => isReinstalled(one, recorded, lostDisks))
      .map((one) => one.name),
    newVms: absent.filter(({ host }) => !forgotten.includes(host)),
    unreplaced: absent.filter(({ host }) => forgotten.includes(host)),
  };
  for (const vm of absent) refuseSurvivorElsewhere(vm, hosts);
  return { ...losses, isClusterLost: hasLostCluster(survey) };
}

function isReinstalled(
  { name, machineId, hasRecords }: SurveyedHost,
  recorded: RecordedSite | undefined,
  lostDisks: readonly string[],
): boolean {
  const before = recorded?.hosts[name];
  if (before === undefined) return false;
  if (before.machineId !== machineId) return true;
  if (hasRecords) return false;
  if (!before.hasSameKey || lostDisks.includes(name)) return true;
  refuseRecovery(
    `${name} has lost its records, but was not installed again`,
    "If the disk of /var/lib is only not mounted, mount it. If that disk is lost, run: " +
      ownCommand(`recover --lost-disk ${name}`),
  );
}

function refuseSurvivorElsewhere({ name, host }: PlacedVm, hosts: readonly SurveyedHost[]): void {
  const other = hosts.find(({ vms }) => name in vms);
  if (other === undefined) return;
  refuseRecovery(
    `${name} is not lost: the site has it on ${host}, but it is on ${other.name}`,
    `Set hypervisor: ${other.name} for it. You can move it after the recovery.`,
  );
}

/** Whether the controllers that may have data are too few for a quorum. */
export function hasLostCluster({
  members,
  recorded,
}: Pick<SiteSurvey, "members" | "recorded">): boolean {
  const controllers = members.filter(({ role }) => isController(role));
  if (controllers.length === 0 || controllers.some(({ answers }) => answers)) return false;
  if (controllers.some(({ isBeingRestored }) => isBeingRestored)) return true;
  const survivors = controllers.filter(({ data }) => data !== "no").map(({ address }) => address);
  const listed = controllers.flatMap(({ peers }) => (peers ? [peers] : []));
  // Without etcd's own list, either the state or the site can be the outdated one.
  const assumed = [controllers.map(({ address }) => address), recorded?.controllers ?? []];
  return !(listed.length > 0 ? listed : assumed).some(
    (voters) => voters.filter((one) => survivors.includes(one)).length >= quorumSize(voters.length),
  );
}

/** Throws unless a lost cluster can be replaced: by its backup, or by a new one. */
export function requireReplaceableCluster({
  members,
  forgotten,
  hosts,
  recorded,
}: SiteSurvey): void {
  const controllers = members.filter(({ role }) => isController(role));
  if (controllers.every(({ host }) => forgotten.includes(host))) {
    const names = list(controllers.map(({ name }) => name));
    refuseRecovery(
      "the site has no controller on a host that remains",
      `Set another hypervisor for ${names}, and run: ${ownCommand("recover")}`,
    );
  }
  const inSite = members.map(({ name }) => name);
  const omitted = recorded?.controllers.some(
    (one) => !controllers.some(({ address }) => address === one),
  );
  const [stray] = hosts.flatMap(({ vms }) => Object.keys(vms)).filter((vm) => !inSite.includes(vm));
  if (omitted === true && stray !== undefined) {
    refuseRecovery(
      `the site lacks a controller of the state, and ${stray} may be that one`,
      "Keep all controllers in the site until the recovery has ended.",
    );
  }
}
