/** The layout of a runner, and the arguments by which the provider's scripts find its VMM. */
import { existsSync, readFileSync, readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import {
  parseRunnerCommand,
  parseVmmArguments,
} from "../../../../src/commands/setup/init/import/vmm";
import { holds, matches, same, type Report } from "../report";
import type { Guest } from "./facts";

const PROGRAMS = ["microvm-run", "microvm-shutdown", "virtiofsd-run"];
/** Most VMs of the lab are containers, which have neither a balloon nor a tap. */
const PROGRAMS_OF_A_VMM = ["microvm-balloon", "tap-down", "tap-up"];

/** What machines/vmm.sh and memory.sh look for, and what makes a shutdown end the process. */
const ARGUMENTS: Readonly<Record<string, readonly RegExp[]>> = {
  qemu: [
    /-qmp ['"]?unix:[^,\s]+,server/,
    /-device ['"]?virtio-balloon\S*deflate-on-oom=on/,
    /-no-reboot/,
  ],
  "cloud-hypervisor": [/--api-socket ['"]?\S+/, /--balloon /, /--memory ['"]?(\S*,)?size=\d+M/],
};

export async function checkRunner(report: Report, title: string, guest: Guest): Promise<void> {
  const { name, runner, output, site } = guest;
  const share = join(runner, "share", "microvm");
  const read = (...path: string[]): string => readFileSync(join(...path), "utf8").trim();
  const vmm = /^\/nix\/store\/\w+-microvm-(qemu|cloud-hypervisor)-/.exec(
    output.runner.outPath,
  )?.[1];
  const hasDevices = "pciDevices" in site;

  await report.check(`${title}: the runner has the programs that the units start`, () => {
    const expected = [...PROGRAMS, ...(vmm === undefined ? [] : PROGRAMS_OF_A_VMM)];
    if (hasDevices) expected.push("pci-setup");
    same(readdirSync(join(runner, "bin")).sort(), expected.sort(), "bin");
  });
  await report.check(`${title}: the runner names its system and one interface`, () => {
    same(readlinkSync(join(share, "system")), output.toplevel.outPath, "share/microvm/system");
    const tap = vmm === undefined ? /^vb-\S+$/ : /^v[mn]-\S{1,12}$/;
    matches(read(share, "tap-interfaces"), tap, "share/microvm/tap-interfaces");
  });
  await report.check(`${title}: init reads the hardware from the runner`, () => {
    const lines = read(runner, "bin", "microvm-run").match(/^ *exec .*/gm) ?? [];
    const hardware = parseVmmArguments(parseRunnerCommand(lines));
    // The lab's runner for QEMU computes its arguments, so only its process has them.
    if (lines.at(-1)?.includes("[@]") === true) return;
    const { mac } = z.object({ mac: z.string() }).parse(site.network);
    // QEMU hangs with exactly 2GiB, so mkSite gives it less.
    const expectedMiB = vmm === "qemu" && site.memoryMiB === 2048 ? 2047 : site.memoryMiB;
    const { vcpu, memoryMiB, macs, disks = [] } = hardware ?? {};
    same(
      [vcpu, memoryMiB, macs, disks.map(({ path }) => path)],
      [site.vcpu, expectedMiB, [mac], site.volumes.map(({ image }) => image)],
      "vCPUs, memory, MACs and disks",
    );
  });
  if (vmm === undefined) return;

  await report.check(`${title}: the runner shares the store and the VM's /etc`, () => {
    same(read(share, "virtiofs", "ro-store", "source"), "/nix/store", "the source of ro-store");
    same(read(share, "virtiofs", "etc", "source"), `/var/lib/microvms/${name}/etc`, "of etc");
    holds(existsSync(join(share, "virtiofs", "etc", "socket")), "a socket for etc");
  });
  await report.check(`${title}: ${vmm} is the main process, with a socket and a balloon`, () => {
    const script = read(runner, "bin", "microvm-run");
    matches(script, new RegExp(`^exec .*${vmm}`, "m"), "microvm-run");
    for (const argument of ARGUMENTS[vmm] ?? []) {
      // A device needs all memory of its VM.
      const isBalloon = argument.source.includes("balloon");
      matches(script, hasDevices && isBalloon ? /vfio-pci|--device/ : argument, "microvm-run");
    }
    if (vmm === "qemu" && site.volumes.length > 0) {
      matches(script, /-drive ['"]?id=[^,]+,\S*file=[^,]+/, "microvm-run");
    }
    holds(!/mkfs|truncate/.test(script), "microvm-run creates no image");
  });
}
