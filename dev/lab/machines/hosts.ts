/** The hypervisors: systemd-nspawn machines, each with its own root, which survives a reboot. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assembleScript } from "../../../src/clients/ssh/script";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { failure, run } from "../../support/command";
import { debianRoot } from "../install/debian";
import { ensureGuestPrograms } from "../install/guestPrograms";
import { labKey } from "./keys";
import { kubernetesDirectory } from "../kubernetes/ensure";
import type { Edition } from "../kubernetes/programs";
import { forgetMachine, removeGroup } from "./leftovers";
import { HOSTS, forgetHostLinks, inOperator, namespaceOf, type LabHost } from "./network";
import { directoryOf, labSource } from "../paths";
import { say, step, waitFor } from "../../support/progress";
import { hostProcessName, onHost, operatorKey } from "./ssh";
import { recordProcess, runningProcess, stopProcess } from "./state";

const POWER_OFF_SECONDS = 90;
const READY_SECONDS = 90;
/** Enough for some hundred machines. */
const INOTIFY_INSTANCES = 4096;

/** The provider's scripts that units of the host run. */
const UNIT_SCRIPTS = {
  autostart: assembleScript("autostart"),
  "boot-trial": assembleScript("boot-trial"),
  "firewall-at-start": assembleScript("firewall-at-start"),
  "memory-at-start": assembleScript("memory-at-start"),
  "await-stop": assembleScript("await-stop"),
};

/** Makes and boots the missing hosts, and waits until each one is up. */
export async function ensureHosts(edition: Edition): Promise<void> {
  allowWatches();
  const debian = await debianRoot();
  for (const host of HOSTS) await ensureRoot(host, debian);
  linkGuestPrograms(edition);
  await Promise.all(
    HOSTS.map(async (host) => {
      if (isUp(host)) await awaitReady(host);
      else await step(`booting ${host.name}`, () => boot(host, debian));
    }),
  );
}

/** Gives the guests these programs. A k0s that runs keeps its own until it restarts. */
export function linkGuestPrograms(edition: Edition): void {
  for (const host of HOSTS) ensureGuestPrograms(host, edition);
}

/**
 * Raises the limit of inotify instances. Each systemd needs several, and the kernel's default of
 * 128 covers all machines of a user together. The limit stays raised, because other labs may be
 * running.
 */
function allowWatches(): void {
  const limit = "/proc/sys/fs/inotify/max_user_instances";
  if (Number(readFileSync(limit, "utf8")) >= INOTIFY_INSTANCES) return;
  say(`  raising ${limit} to ${INOTIFY_INSTANCES}`);
  try {
    writeFileSync(limit, String(INOTIFY_INSTANCES));
  } catch (error) {
    say(`  it stays as it is: ${String(error)}`);
  }
}

/** `hard`: like a power failure. The host cannot stop anything first. */
export async function rebootHost(host: LabHost, hard: boolean): Promise<void> {
  const debian = await debianRoot();
  await step(`stopping ${host.name}`, () => stop(host, hard ? 0 : POWER_OFF_SECONDS));
  await step(`booting ${host.name}`, () => boot(host, debian));
}

/** The host stays off until `rebootHost` or `renewHost`. */
export const cutPower = (host: LabHost): Promise<void> => stop(host, 0);

/** Replaces a host by a new one, with its first system and an empty Nix store. */
export async function renewHost(host: LabHost): Promise<void> {
  const debian = await debianRoot();
  await stop(host, 0);
  await run(["rm", "-rf", "--one-file-system", directoryOf(host)]);
  await ensureRoot(host, debian);
  ensureGuestPrograms(host, "required");
  // The new bridge can have another MAC, which the operator must learn.
  await run(inOperator(["ip", "neighbour", "flush", "to", host.address]));
  await step(`booting ${host.name}`, () => boot(host, debian));
}

/** Stops all hosts at once, because `down` removes them. */
export async function stopHosts(): Promise<void> {
  await Promise.all(HOSTS.map((host) => stop(host, 0)));
}

export const isUp = (host: LabHost): boolean => runningProcess(hostProcessName(host)) !== undefined;

async function ensureRoot(host: LabHost, debian: string): Promise<void> {
  const files = ["host", "flake/etc", "flake/hypervisor"].map((name) => join(labSource, name));
  const version = hashOf(debian, ...files.map(hashOfFiles), JSON.stringify([host, UNIT_SCRIPTS]));
  await makeOnce(directoryOf(host), async (partial) => {
    mkdirSync(partial, { recursive: true });
    await step(`making the root of ${host.name}`, () => makeRoot(host, debian, `${partial}/root`));
    writeFileSync(join(partial, "version"), version);
  });
  if (readFileSync(join(directoryOf(host), "version"), "utf8") !== version) {
    say(
      `  ${host.name} was made by another version of the lab; to make it anew: npm run lab -- down`,
    );
  }
}

async function makeRoot(host: LabHost, debian: string, root: string): Promise<void> {
  // Created here because the cached root can be a link. A copy of the link would let the host write
  // into the cache.
  mkdirSync(root);
  await run(["cp", "-a", "--reflink=auto", `${debian}/.`, root]);
  const own = "--no-preserve=ownership";
  await run(["cp", "-a", own, join(labSource, "flake", "etc"), root]);
  await run(["cp", "-a", own, `${join(labSource, "host", "files")}/.`, root]);

  const write = (path: string, text: string): void => writeFileSync(join(root, path), text);
  mkdirSync(join(root, "root", ".ssh"), { recursive: true });
  write("etc/hostname", `${host.name}\n`);
  write("etc/hosts", `127.0.0.1 localhost ${host.name}\n`);
  write("etc/machine-id", `${randomBytes(16).toString("hex")}\n`);
  write("etc/ssh/ssh_host_ed25519_key", labKey(host.name).privateKey);
  write("etc/ssh/ssh_host_ed25519_key.pub", `${labKey(host.name).publicKey}\n`);
  write("root/.ssh/authorized_keys", `${operatorKey.publicKey} operator\n`);
  write(
    "etc/systemd/network/10-br0.network",
    "[Match]\nName=br0\n\n" +
      `[Network]\nAddress=${host.address}/${host.prefixLength}\nLinkLocalAddressing=no\n`,
  );
  for (const [name, text] of Object.entries(UNIT_SCRIPTS)) {
    write(`usr/local/lib/pulumi-microvm-lab/${name}`, text);
  }
  const system = join(labSource, "flake", "hypervisor");
  await run(["cp", "-a", own, system, join(root, "usr/local/lib/pulumi-microvm-lab/hypervisor")]);
  write("setup.sh", readFileSync(join(labSource, "host", "setup.sh"), "utf8"));
  // Nix needs /proc.
  await run(["unshare", "--pid", "--fork", "--mount-proc", `--root=${root}`, "sh", "/setup.sh"]);
  await run(["rm", join(root, "setup.sh")]);
}

/** Killing systemd-nspawn does not end its machine. Killing the machine's cgroup does. */
async function stop(host: LabHost, politeSeconds: number): Promise<void> {
  await stopProcess(hostProcessName(host), politeSeconds);
  await removeGroup(namespaceOf(host));
  await forgetHostLinks(host);
  forgetMachine(namespaceOf(host), join(directoryOf(host), "root"));
}

async function boot(host: LabHost, debian: string): Promise<void> {
  await stop(host, 0);
  const directory = directoryOf(host);
  mkdirSync(kubernetesDirectory, { recursive: true });
  const log = openSync(join(directory, "console.log"), "a", 0o600);
  const machine = spawn(
    join(labSource, "host", "boot.sh"),
    [host.name, namespaceOf(host), join(directory, "root"), debian, kubernetesDirectory],
    { detached: true, stdio: ["ignore", log, log] },
  );
  closeSync(log);
  machine.unref();
  recordProcess(hostProcessName(host), machine.pid);
  await awaitReady(host);
}

/** Up: systemd has started every unit, none has failed, and libvirtd answers. */
async function awaitReady(host: LabHost): Promise<void> {
  const ask =
    'test "$(systemctl is-system-running --wait)" = running ||\n' +
    "{ systemctl --failed --plain; exit 1; }\n" +
    "virsh -c qemu:///system version >/dev/null\n";
  await waitFor(`${host.name} to be up`, READY_SECONDS, async () => {
    if (!isUp(host)) {
      const log = readFileSync(join(directoryOf(host), "console.log"), "utf8");
      throw new Error(
        `${host.name} failed to boot: ${log.trim().split("\n").slice(-10).join("\n")}`,
      );
    }
    const answer = await onHost(host, ask);
    return answer.code === 0 ? undefined : failure(["ssh", host.name], answer);
  });
}
