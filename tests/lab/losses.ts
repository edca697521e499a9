/** Loses parts of the lab's site, and recovers as a user does who reads only the screens. */
import { cutPower, rebootHost, renewHost } from "../../dev/lab/machines/hosts";
import { HOSTS } from "../../dev/lab/machines/network";
import {
  STACK,
  STACK_NAME,
  execute,
  expectNoChanges,
  ok,
  on,
  program,
  pulumi,
  resultOf,
} from "./lab";

const hostsNamed = (names: string[]) => HOSTS.filter(({ name }) => names.includes(name));

/** The route saves the minute that each connection would take to fail. */
export async function killHost(name: string) {
  for (const host of hostsNamed([name])) {
    await cutPower(host);
    await execute("ip", "route", "add", "unreachable", `${host.address}/32`);
  }
}

/** With its old disk, so it starts its old VMs. */
export async function reviveHost(name: string) {
  for (const host of hostsNamed([name])) {
    await execute("ip", "route", "del", "unreachable", `${host.address}/32`);
    await rebootHost(host, true);
  }
}

/** The host and its VMs run on, but reach nothing else. */
export async function cutLink(name: string) {
  for (const host of hostsNamed([name])) {
    await execute("ip", "link", "set", host.name, "down");
    await execute("ip", "route", "add", "unreachable", `${host.address}/32`);
  }
}

export async function joinLink(name: string) {
  for (const host of hostsNamed([name])) {
    await execute("ip", "route", "del", "unreachable", `${host.address}/32`);
    await execute("ip", "link", "set", host.name, "up");
  }
}

/** Ends the VMs that run behind a cut link, and boots their host with its link. */
export async function rebootCutOffHost(name: string) {
  for (const host of hostsNamed([name])) {
    await cutPower(host);
    await joinLink(name);
    await rebootHost(host, true);
  }
}

/**
 * The lab's hosts share the clock of this machine. So this moves what the product reads of it: the
 * answer of `date`, and the times of the records. A new installation ends it.
 */
export const setClockBack = (name: string) =>
  on(
    name,
    `cat >/usr/local/bin/date <<'END'
#!/bin/sh
[ "$*" != +%s ] || exec /bin/date --date='1 year ago' +%s
exec /bin/date "$@"
END
chmod +x /usr/local/bin/date
find /var/lib/pulumi-microvm -name '*.json' -exec touch --date='1 year ago' {} +`,
  );

/** With empty disks. Also for a host that `killHost` has ended. */
export async function reinstallHosts(...names: string[]) {
  for (const host of hostsNamed(names)) {
    await execute("ip", "route", "flush", "type", "unreachable", `${host.address}/32`);
  }
  await Promise.all(hostsNamed(names).map(renewHost));
}

/** The settings of the stack stay, because they are in the repository. */
export const loseState = () =>
  ok(pulumi("stack", "rm", "--force", "--yes", "--preserve-config", STACK));

export const RECOVER = ["recover", "--confirm", STACK_NAME];

/** Without a state, `recover` asks which of several clusters is the site's. Takes the last one. */
export async function chooseLastCluster() {
  const { code, text } = await program(...RECOVER);
  const [, backup] = /several\s+clusters[^]*?--backup\s+(\S+)/.exec(text) ?? [];
  expect({ code, text, backup }).toMatchObject({ code: 3, backup: expect.any(String) });
  return ["--backup", backup];
}

/**
 * Runs the command, and follows its screen: `edit` gets the text, and makes the edit that it asks
 * for. The screen must name `recover`, which must then succeed at once, with an empty preview. So
 * no message comes twice. `edit` can return further options. Returns the stdout of `recover`.
 */
export async function followScreen(
  first: string[],
  edit?: (screen: string) => Promise<string[]> | Promise<void>,
) {
  const screen = await program(...first);
  expect(screen.code).not.toBe(0);
  expect(screen.text).toMatch(/pulumi-microvm .*recover/);
  const options = (await edit?.(screen.text)) ?? [];
  const stdout = await resultOf(...RECOVER, ...options);
  await expectNoChanges();
  return stdout;
}
