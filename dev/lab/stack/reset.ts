/**
 * `npm run lab -- reset`: empty hosts and no stack. Each file of scenarios begins with it, so none
 * depends on what ran before. It uses neither Pulumi nor the provider.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { attempt, run } from "../../support/command";
import { removeAddedPrograms } from "../install/guestPrograms";
import { isUp, renewHost } from "../machines/hosts";
import { HOSTS, inOperator, type LabHost } from "../machines/network";
import { onHost } from "../machines/ssh";
import { checkout, labStack } from "../paths";
import { OF_HOSTS } from "../release/stored";
import { backend, ensureDirectories, temporaryDirectory } from "./environment";
import { addOnsBegun } from "./up";

const STORED = [...OF_HOSTS, "/run/pulumi-microvm"].map((directory) => `${directory}/*`);

/**
 * Stops all VMs, and removes what stacks have stored. The Nix store stays, to save copies.
 * systemctl waits only for the units that it names, and a VM's other units need its directory.
 */
export const CLEAR_HOST = `systemctl stop 'microvm@*' 'microvm-*@*' 'pulumi-microvm-*-*'
systemctl reset-failed
rm -rf ${STORED.join(" ")}
mkdir /var/lib/pulumi-microvm/autostart
ip neighbour flush all
`;

/** Fails on a host that has had another system, or that a failed test has left broken. */
const REQUIRE_UNCHANGED = `set -e
[ "$(cd /nix/var/nix/profiles && echo system-*-link)" = system-1-link ]
[ "$(readlink -f /run/current-system)" = "$(readlink -f /nix/var/nix/profiles/system)" ]
[ ! -e /usr/local/bin/logger ]
[ -z "$(findmnt --noheadings /var/lib/microvms)" ]
systemctl is-active --quiet libvirtd.socket
`;

export async function resetLab(): Promise<void> {
  removeAddedPrograms();
  await Promise.all(HOSTS.map(resetHost));
  // The next stack may have the same addresses with other MACs.
  await run(inOperator(["ip", "neighbour", "flush", "all"]));
  for (const path of [backend, temporaryDirectory, addOnsBegun]) {
    rmSync(path, { recursive: true, force: true });
  }
  ensureDirectories();
  await removeStackFiles();
}

async function resetHost(host: LabHost): Promise<void> {
  // Scenarios cut hosts off in these two ways.
  await run(inOperator(["ip", "link", "set", host.name, "up"]));
  await attempt(inOperator(["ip", "route", "del", "unreachable", `${host.address}/32`]));
  const isClear = isUp(host) && (await onHost(host, REQUIRE_UNCHANGED + CLEAR_HOST)).code === 0;
  if (!isClear) await renewHost(host);
}

/** Removes what Pulumi and the program wrote into the checkout for the stack, unless Git has it. */
export async function removeStackFiles(): Promise<void> {
  rmSync(join(checkout, ".site", labStack), { recursive: true, force: true });
  const settings = `Pulumi.${labStack}.yaml`;
  const tracked = await attempt(["git", "ls-files", "--error-unmatch", settings], {
    cwd: checkout,
  });
  if (tracked.code !== 0) rmSync(join(checkout, settings), { force: true });
}
