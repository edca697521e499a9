/** What init prints: the proposal, and the commands that remain. Pure. */
import { basename, dirname, join } from "node:path";
import { addTargetToCommands } from "../../../base/advice";
import { shellWord } from "../../../base/shell";
import { ownCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { NO_MONITOR, NO_MONITOR_REMEDY } from "../../../backups/contract";
import { rangeText } from "../../../contract/loadBalancer";
import { DOCS } from "../../../contract/manual";
import type { AddressSpread } from "../../../site/traits";
import { recipeOn } from "./recipe";
import type { RecipeSteps } from "./recipe";
import { addressInEachStack } from "./spread";
import { zfsAclCommands } from "./hosts";
import type { NewHost } from "./hosts";
import { indentLines } from "./indent";
import { formatCidr } from "./lan";
import { isOnWifi } from "./nat";
import { usablePin } from "./nixText";
import type { GitPin } from "./pin";
import { describeVmSize } from "./proposal";
import type { Proposal } from "./proposal";
import { VENDOR_DIRECTORY, hostModulePath } from "./repository";
import { toSshDestination } from "./ssh";

export const hostSummaryLine = ({ name, facts, uplink }: NewHost): string =>
  `${name}: ${formatCidr(uplink.address)} on ${uplink.nic.name}, ` +
  `NixOS ${facts.release ?? "unknown"}, ${facts.platform}, ` +
  `${facts.processors} CPU, ${Math.round(facts.memoryMiB / 1024)}GiB memory`;

export function serviceRangeLine(
  range: readonly string[],
  spread: AddressSpread | undefined,
): string {
  const all = range.map((ip) => addressInEachStack(ip, spread));
  const ofStacks = Array.from({ length: spread?.count ?? 1 }, (_, index) =>
    rangeText(all.flatMap((ips) => ips[index] ?? [])),
  );
  return `Addresses for Services: ${ofStacks.join(" ")}`;
}

export function proposalText({ hosts, vms, virtualIp, spread, services = [] }: Proposal): string {
  const { texts } = recipeOn(hosts[0]);
  const lines = hosts.flatMap((host) => {
    const own = vms.filter((vm) => vm.host === host);
    return [
      hostSummaryLine(host),
      ...own.map((vm) => `  ${vm.name}  ${vm.ip}  ${vm.kind.padEnd(10)}  ${describeVmSize(vm)}`),
      ...(own.length === 0 ? ["  no room for a VM"] : []),
    ];
  });
  return [
    ...lines,
    ...(virtualIp === undefined ? [] : [`The API's virtual IP: ${virtualIp}`]),
    ...(texts === undefined ? [] : [texts.addressesHeading]),
    ...vms.flatMap(({ name, ip }) =>
      spread === undefined ? [] : `  ${name}  ${addressInEachStack(ip, spread).join(" ")}`,
    ),
    ...(services.length === 0 ? [] : [serviceRangeLine(services, spread)]),
  ].join("\n");
}

export interface InitNextSteps {
  directory: string;
  isCurrentDirectory: boolean;
  /** Undefined if the repository has no other one. */
  stack?: string | undefined;
  /** Hosts that keep their own configuration, each with its module. */
  kept: readonly { host: NewHost; lines: string }[];
  managed: readonly NewHost[];
  pin: GitPin | undefined;
  /** With `--add`: the user knows the site, and needs only the steps for the new hosts. */
  isAddition?: boolean;
  passphraseFile: string | undefined;
  /** Absent if the site has no bucket. */
  backups?: { hasMonitor: boolean } | undefined;
  /** With --gitops. */
  ageKeyFile?: string | undefined;
  /** The part of the tree that this key opens. Default: all. */
  secretsFolder?: string;
  ofRecipe?: RecipeSteps | undefined;
  hasCluster: boolean;
  /** The file for kubectl. Absent: the default, because the repository has no other stack. */
  kubeconfig?: string | undefined;
  firstVm: string | undefined;
  /** Of an import: what is left to do before and after the first `up`. */
  steps?: { before: readonly string[]; after: readonly string[] } | undefined;
}

/** Beside the configuration of a host. */
const FOLDER = "microvm-host";
const UNDO = "undo-hypervisor";

/** A switch back would leave the card in the bridge. A reboot does not. */
const TRIAL = [
  "Then switch each of these hosts, as root, with your usual options of nixos-rebuild. In case " +
    "that cuts the host off, it REBOOTS into its previous system after five minutes:",
  indentLines([
    "nixos-rebuild build &&",
    `  systemd-run --unit=${UNDO} --on-active=5m systemctl reboot &&`,
    "  nixos-rebuild test",
  ]),
  "Within that time, try a NEW login. If it works, cancel the reboot and keep the change:",
  indentLines([`systemctl stop ${UNDO}.timer && nixos-rebuild switch`]),
  "If you deploy a host from another machine, put the module into that configuration, and see " +
    `${DOCS}/getting-started.md#prepare-the-hosts`,
].join("\n");

/** A workstation keeps its cards, and its user is at the console. */
const SWITCH = [
  "A hypervisor does not sleep, even with its lid closed. On a laptop that you carry, also set:",
  indentLines(["microvm-virtualization.allowSleep = true;"]),
  "Then switch, with your usual options:",
  indentLines(["sudo nixos-rebuild switch"]),
].join("\n");

export function describeNextSteps(remaining: InitNextSteps): string {
  const { directory, kept, managed, steps, isAddition = false, secretsFolder = "" } = remaining;
  const { passphraseFile, ofRecipe }: Partial<InitNextSteps> = isAddition ? {} : remaining;
  const open = kept.filter(({ host }) => !isPrepared(host));
  const commands = [
    ...(remaining.isCurrentDirectory ? [] : [`cd ${shellWord(directory)}`]),
    ...(steps === undefined ? [] : [commandFor(remaining, "preview")]),
    ...firstCommands(remaining).slice(0, isAddition ? 1 : undefined),
  ];
  return [
    ...kept.map(({ host, lines }) => keptText(host, lines, remaining)),
    ...(open.length > 0 ? [open.every(({ host }) => isOnWifi(host)) ? SWITCH : TRIAL] : []),
    ...managed.map(
      ({ name }) =>
        `\`up\` REPLACES the configuration of ${name} with hypervisors/${name}.nix.\n` +
        "Add the users, services and other settings that you want to keep to that file first.\n" +
        `hypervisors/${name}-hardware.nix mounts at boot what is mounted now, without your mount ` +
        "options: compare it with the present configuration of the host.",
    ),
    ...[...kept.map(({ host }) => host), ...managed].flatMap(({ name, facts }) => {
      const zfs = zfsAclCommands(facts);
      return zfs.length === 0
        ? []
        : [`VMs need POSIX ACLs on ZFS. Run on ${name}, as root:\n${indentLines(zfs)}`];
    }),
    ...(passphraseFile === undefined
      ? []
      : [
          `Keep a copy of ${passphraseFile} in a safe place.\n` +
            "This passphrase opens the state, and also your backups.\n" +
            "Only Pulumi's own commands need these settings:\n" +
            indentLines([
              `export PULUMI_CONFIG_PASSPHRASE_FILE=${shellWord(passphraseFile)}`,
              "export PULUMI_OPTION_SUPPRESS_OUTPUTS=true",
            ]),
        ]),
    ...(remaining.ageKeyFile === undefined
      ? []
      : [
          `${remaining.ageKeyFile} opens the secrets in gitops/${secretsFolder}. ` +
            "The stack has a copy of it.",
        ]),
    ...describeBackups(remaining),
    ...(ofRecipe?.notes ?? []),
    ...(steps?.before ?? []),
    `Next:\n${indentLines(commands)}`,
    ...(steps?.after ?? []),
  ].join("\n\n");
}

function describeBackups(remaining: InitNextSteps): string[] {
  const { backups, hasCluster, isAddition, ofRecipe, steps, stack } = remaining;
  if (!hasCluster || isAddition === true || ofRecipe !== undefined || steps !== undefined)
    return [];
  if (backups === undefined) {
    return [
      "Nothing backs up your apps' data yet. To add daily backups, with an alarm:\n" +
        indentLines([commandFor(remaining, "backup setup s3:https://HOST/BUCKET")]),
    ];
  }
  const made = "The first `up` with the bucket ends with a backup of the cluster and of each PVC.";
  if (backups.hasMonitor) return [made];
  return [made, addTargetToCommands(withRemedyBelow(NO_MONITOR, NO_MONITOR_REMEDY), { stack })];
}

/** The user runs these commands in the new project, so they need no directory. */
const commandFor = ({ stack }: InitNextSteps, words: string): string =>
  addTargetToCommands(ownCommand(words), { stack });

function firstCommands(remaining: InitNextSteps): string[] {
  const { ofRecipe, hasCluster, kubeconfig, firstVm } = remaining;
  const nodes = (file = "kubeconfig"): string => `kubectl --kubeconfig ${file} get nodes`;
  if (ofRecipe !== undefined) return ofRecipe.commands;
  const up = commandFor(remaining, "up");
  const write = commandFor(remaining, `kubeconfig ${kubeconfig ?? ""}`).trimEnd();
  if (hasCluster) return [up, write, nodes(kubeconfig)];
  return [up, ...(firstVm === undefined ? [] : [commandFor(remaining, `ssh ${firstVm}`)])];
}

const isPrepared = ({ facts, uplink }: NewHost): boolean =>
  facts.isPrepared &&
  (uplink.nat === undefined
    ? uplink.link.kind === "bridge"
    : facts.links.some(({ name }) => name === uplink.bridge));

function keptText(host: NewHost, lines: string, { directory, pin }: InitNextSteps): string {
  const { name, hop } = host;
  const file = hostModulePath(name);
  if (isPrepared(host)) return `${name} already is a hypervisor, so it does not need ${file}.`;
  const paths = [file, ...(usablePin(host, pin) === undefined ? [VENDOR_DIRECTORY] : [])];
  const sources = paths.map(
    (path) => `-C ${shellWord(join(directory, dirname(path)))} ${basename(path)}`,
  );
  const sudo = hop.user === "root" ? "" : "sudo ";
  const unpack = `${sudo}tar -xof - -C /etc/nixos --one-top-level=${FOLDER}`;
  return [
    `${name} keeps its own configuration, and needs these lines. They are saved in ${file}:`,
    indentLines(lines.trimEnd().split("\n")),
    `If the host already imports microvm.nix, remove its import from ${file}.`,
    "Copy them beside its configuration.nix. In a flake, also run `git add` there. For /etc/nixos:",
    indentLines([
      `tar -cf - ${sources.join(" ")} |`,
      `  ssh ${shellWord(toSshDestination(hop.destination))} ${unpack}`,
    ]),
    "Add this to `imports` in that configuration.nix:",
    indentLines([`./${FOLDER}/${name}.nix`]),
  ].join("\n");
}
