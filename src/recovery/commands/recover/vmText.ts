/** What `recover` says about VMs that are, or may be, no longer the site's. Pure. */
import { formatSnapshotTime } from "../../../backups/rules/history";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import { VM_REASONS } from "../../observation/namesakes/reasons";
import type { JudgedVm } from "../../observation/namesakes/verdict";
import { describeOldVms } from "../../../observation/returnedHosts";
import { failUsage, refuseRecovery } from "../../../commands/terminal/errors";

/** What the owner has said about the hosts and the VMs. */
export interface OwnerChoices {
  /** Hosts, and volumes such as `kw1.var`. */
  lostDisk?: string[];
  keep?: string[];
  abandon?: string[];
}

const formatSeconds = (seconds: number): string =>
  formatSnapshotTime(new Date(seconds * 1000).toISOString());

const namesOf = (vms: readonly JudgedVm[]): string[] => vms.map(({ name }) => name);

/** `kc1 and kw1 on hv1` */
function describePlaces(vms: readonly JudgedVm[]): string {
  const hosts = [...new Set(vms.map(({ host }) => host))];
  return hosts
    .map((host) => `${list(namesOf(vms.filter((one) => one.host === host)))} on ${host}`)
    .join(", and ");
}

const describeReasons = (vms: readonly JudgedVm[]): string =>
  [...new Set(vms.map(({ reason }) => VM_REASONS[reason]))].join("; ");

/** The command with the earlier choices, and this one. */
export function repeatWith(choices: OwnerChoices, flag: "keep" | "abandon", vms: string[]): string {
  const others = (names: string[] = []): string[] => names.filter((one) => !vms.includes(one));
  const lists = { keep: others(choices.keep), abandon: others(choices.abandon) };
  lists[flag].push(...vms);
  const words = Object.entries({ "lost-disk": choices.lostDisk ?? [], ...lists })
    .filter(([, names]) => names.length > 0)
    .map(([name, names]) => `--${name} ${names.join(" ")}`);
  return ownCommand(`recover ${words.join(" ")}`);
}

/** `placed`: the VMs that a host has where the site places them. */
export function refuseUnfitChoices(
  { keep = [], abandon = [] }: OwnerChoices,
  all: readonly JudgedVm[],
  placed: readonly JudgedVm[],
): void {
  const both = keep.filter((name) => abandon.includes(name));
  if (both.length > 0) failUsage(`--keep and --abandon both name ${list(both)}`, "Choose one.");
  const elsewhere = all.filter((vm) => !placed.includes(vm)).map((vm) => `${vm.host}/${vm.name}`);
  const named = [...keep, ...abandon.filter((name) => !elsewhere.includes(name))];
  const absent = named.filter((name) => !namesOf(placed).includes(name));
  if (absent.length === 0) return;
  failUsage(
    `no host has ${list(absent)} where the site places it`,
    "Omit that name after --keep or --abandon.",
  );
}

export function refuseDoubtfulVms(placed: readonly JudgedVm[], choices: OwnerChoices): void {
  const vms = placed.filter(({ verdict }) => verdict === "doubtful");
  if (vms.length === 0) return;
  const lastWrite = formatSeconds(Math.max(...vms.map((one) => one.lastWrite)));
  refuseRecovery(
    `the hosts and the bucket cannot tell whether the site has last used ${describePlaces(vms)}: ` +
      `${describeReasons(vms)}. The last write there is of ${lastWrite}`,
    "If an earlier recovery has replaced these VMs, use the backups, and keep the old disks:\n  " +
      `${repeatWith(choices, "abandon", namesOf(vms))}\n  ` +
      `If it has not, go on with these VMs:\n  ${repeatWith(choices, "keep", namesOf(vms))}`,
  );
}

/** They have the addresses and the keys of the site. `placed`: as for `refuseUnfitChoices`. */
export function refuseLiveAbandonedVms(
  all: readonly JudgedVm[],
  placed: readonly JudgedVm[],
  choices: OwnerChoices,
): void {
  const live = all.filter(({ verdict, isLive }) => verdict === "abandoned" && isLive);
  const vms = live.filter(({ host }) => host === live[0]?.host);
  const fault = describeOldVms(vms[0]?.host ?? "", namesOf(vms));
  if (fault === undefined) return;
  const usable = vms.filter((one) => placed.includes(one));
  const remedy = [fault.remedy, "Then repeat this command.", ...offerToKeep(usable, choices)];
  refuseRecovery(`${fault.what}: ${describeReasons(vms)}`, remedy.join("\n  "));
}

function offerToKeep(vms: readonly JudgedVm[], choices: OwnerChoices): string[] {
  if (vms.length === 0) return [];
  return [
    "Only if you want the old data, without all that the site has written since:",
    `  ${repeatWith(choices, "keep", namesOf(vms))}`,
  ];
}

/** The lines of a plan. `placed`: as for `refuseUnfitChoices`. */
export function describeJudgedVms(
  placed: readonly JudgedVm[],
  choices: OwnerChoices,
  hasLostHost: boolean,
): string[] {
  const abandoned = placed.filter(({ verdict }) => verdict === "abandoned");
  const assumed = placed.filter(({ verdict }) => verdict === "assumed");
  const kept = placed.filter(({ verdict, reason }) => verdict === "own" && reason === "owner");
  const lines: string[] = [];
  if (abandoned.length > 0) {
    lines.push(
      `The site has abandoned the old ${describePlaces(abandoned)}: ${describeReasons(abandoned)}.`,
      "Their disks are set aside, and stay until you purge them. They lack what the site has " +
        "written since it left them, but may have the only copy of earlier writes that no " +
        `backup has: ${DOCS}/recovery.md#a-host-that-came-back`,
      ...offerToKeep(abandoned, choices),
    );
  }
  if (kept.length > 0) {
    lines.push(
      `You keep ${describePlaces(kept)}. If a recovery had replaced them, their PVCs lack what ` +
        "the site has written since. You then choose the data of each such PVC afterwards.",
    );
  }
  if (assumed.length > 0 && hasLostHost) {
    lines.push(
      `No state proves that the site has last used ${describePlaces(assumed)}. ` +
        "If an earlier recovery has replaced these VMs, run this instead:",
      `  ${repeatWith(choices, "abandon", namesOf(assumed))}`,
    );
  }
  // An indented command would look like the first row of the table.
  return lines.length > 0 ? [...lines, ""] : [];
}
