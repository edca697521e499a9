/** The steps that change the system of hv1: "Prepare the hosts", and later switches by `up`. */
import { equal, match, notEqual, rejects } from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { attempt } from "../../support/command";
import { waitFor } from "../../support/progress";
import { ADDRESSES } from "./qemu";
import { moduleOf } from "./site";
import type { NixosSite } from "./site";
import { BOOT_ID, CURRENT_SYSTEM, up } from "./stage";

const MODULE = "/etc/nixos/microvm-host/hv1.nix";
const TRIAL_SECONDS = 1800;

const printedByInit = (site: NixosSite): string => join(site.root, "init.txt");
/** A second repository, from which the site takes the system that `init` has read. */
const managedRepository = (site: NixosSite): string => join(site.root, "managed");

export async function writeRepository(site: NixosSite): Promise<void> {
  await site.init(managedRepository(site), "--no-cluster", "--manage-system");
  writeFileSync(printedByInit(site), await site.init(site.directory, "--cluster", "--no-gitops"));
}

/** The command that `init` has printed, from its first word to the end of its indented lines. */
function printedCommand(site: NixosSite, start: string): string {
  const lines = new RegExp(`^ +${start}.*\\n( +.*\\n)*`, "m");
  const [command] = lines.exec(readFileSync(printedByInit(site), "utf8")) ?? [];
  if (command === undefined) throw new Error(`init has printed no command '${start}'`);
  return command;
}

export async function importModule(site: NixosSite): Promise<void> {
  const ssh = `ssh() { command ssh -F '${site.hypervisor.sshConfig}' "$@"; }`;
  await site.run(["bash", "-o", "pipefail", "-c", `${ssh}\n${printedCommand(site, "tar -cf")}`]);
  const edit = "s|./machine.nix|& ./microvm-host/hv1.nix|";
  await site.hypervisor.on("hv1", `sed -i '${edit}' /etc/nixos/configuration.nix`);
}

/** Returns after the build. A unit runs the commands, because the switch can end a session. */
async function startTrial(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const printed = printedCommand(site, "nixos-rebuild build");
  const script = `{\n${printed}}; echo $? >/root/trial.exit; sync\n`;
  const start = "rm -f trial.exit; cat >trial.sh; systemd-run -d -E HOME bash -l trial.sh";
  await site.run(hypervisor.ssh("hv1", start), site.root, script);
  const isTimed = "test -e /run/systemd/transient/undo-hypervisor.timer";
  await hypervisor.on("hv1", `until ${isTimed}; do test ! -s trial.exit || exit; sleep 5; done`);
}

export async function tryWrongCard(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const boot = await hypervisor.on("hv1", BOOT_ID);
  const system = await hypervisor.on("hv1", CURRENT_SYSTEM);
  await hypervisor.on("hv1", `sed -i.right 's/physicalNic = .*/physicalNic = "eno9";/' ${MODULE}`);
  await startTrial(site);
  await hypervisor.awaitBoot("hv1", boot);
  const before = await hypervisor.on("hv1", "journalctl --boot=-1 --identifier=nixos -o cat");
  match(before, /switching to system configuration/, "the timer was faster than the switch");
  equal(await hypervisor.on("hv1", CURRENT_SYSTEM), system);
  await hypervisor.on("hv1", `mv ${MODULE}.right ${MODULE}`);
}

export async function switchToBridge(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const boot = await hypervisor.on("hv1", BOOT_ID);
  await startTrial(site);
  await waitFor("the end of nixos-rebuild test", TRIAL_SECONDS, async () => {
    const ended = "until test -s trial.exit; do sleep 5; done";
    const { code, stderr } = await attempt(hypervisor.ssh("hv1", ended));
    return code === 0 ? undefined : stderr;
  });
  equal(await hypervisor.on("hv1", "cat trial.exit"), "0");
  await hypervisor.on("hv1", printedCommand(site, "systemctl stop"));
  equal(await hypervisor.on("hv1", BOOT_ID), boot, "hv1 has restarted");
  const holders = await hypervisor.on("hv1", `ip -brief address show to ${ADDRESSES.hv1}`);
  match(holders, /^br0 +UP [^\n]*$/);
  await site.cli("doctor");
}

/** Sets the settings that hv1 has beside those that `init` has read. */
async function setHostModule(site: NixosSite, lines: string): Promise<void> {
  site.write("hypervisors/hv1.nix", moduleOf("./read/hv1.nix ./test/machine.nix", lines));
  await site.run(["git", "add", "--all"]);
}

const bootIds = ({ hypervisor }: NixosSite): Promise<string> =>
  Promise.all(["hv1", "kw1"].map((one) => hypervisor.on(one, BOOT_ID))).then(String);

export async function manageHost(site: NixosSite): Promise<void> {
  const { hypervisor, directory } = site;
  const copy = (from: string, to: string): void =>
    cpSync(from, join(directory, "hypervisors", to), { recursive: true });
  copy(join(managedRepository(site), "hypervisors"), "read");
  copy(site.hostFiles, "test");
  await setHostModule(site, 'environment.etc.managed.text = "by up";');
  const limits = { confirmTimeout: "4m", switchTimeout: "20m", bootTimeout: "30m" };
  site.edit({ "hypervisors.hv1.system": hypervisor.qemu.isEmulated ? limits : {} });
  const boots = await bootIds(site);
  await up(site.stage);
  equal(await hypervisor.on("hv1", "cat /etc/managed"), "by up");
  equal(await bootIds(site), boots, "a machine has restarted");
}

/** The preview cannot know what a unit does, so only the rollback helps. */
export const BROKEN_SSHD = 'systemd.services.sshd.serviceConfig.ExecStartPre = "/no/such/program";';

export async function breakHostLogin(site: NixosSite): Promise<void> {
  const system = await site.hypervisor.on("hv1", CURRENT_SYSTEM);
  const boots = await bootIds(site);
  await setHostModule(site, BROKEN_SSHD);
  await rejects(site.stage.up(), /rolled back/);
  equal(await site.hypervisor.on("hv1", CURRENT_SYSTEM), system);
  equal(await bootIds(site), boots, "a machine has restarted");
}

export async function bootNewKernel(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const release = await hypervisor.on("hv1", "uname -r");
  await setHostModule(site, "boot.kernelPackages = pkgs.linuxPackages_latest;");
  site.edit({ "hypervisors.hv1.system.rebootPolicy": "ifRequired" });
  await up(site.stage);
  notEqual(await hypervisor.on("hv1", "uname -r"), release);
  const system = await hypervisor.on("hv1", CURRENT_SYSTEM);
  const selected = await hypervisor.on("hv1", "bootctl list --json=short");
  const entries = z.array(bootEntry).parse(JSON.parse(selected));
  match(entries.find(({ isDefault }) => isDefault)?.options ?? "", new RegExp(`init=${system}/`));
  await hypervisor.awaitBoot("kw1");
}

const bootEntry = z.object({ isDefault: z.boolean().optional(), options: z.string().optional() });
