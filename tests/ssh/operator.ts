/** An operator with a home, an agent and an SSH configuration of its own, and a host. */
import { execFileSync } from "node:child_process";
import dns from "node:dns/promises";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import os from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { outputOf, startProgram } from "../../src/base/process";
import type { StartedProgram } from "../../src/base/process";
import type { SshHop } from "../../src/contract/resources/config";
import { localConfigSchema, requireHostConfig } from "../../src/base/configSchema";
import { PollAgain, Wait, poll } from "../../src/base/wait";
import type { Client } from "../../src/clients/ssh/client";
import { connectSsh } from "../../src/clients/ssh/connection";
import { sshHostAlias, sshConfigFiles, writeSshFiles } from "../../src/clients/ssh/sshConfig";
import type { SshTarget } from "../../src/clients/ssh/sshConfig";
import { keygen, startSshd } from "./sshd";
import type { Sshd } from "./sshd";

// The object of the module itself, so that the product sees the replacements.
const modules = {
  os: jest.requireActual<typeof os>("node:os"),
  dns: jest.requireActual<typeof dns>("node:dns/promises"),
};

let directory: string;
let home: string;
let agent: StartedProgram;
export let sshd: Sshd;

/** A path in the operator's ~/.ssh. */
export const file = (name: string): string => join(home, ".ssh", name);
export const newKey = (name: string, ...options: string[]): string =>
  keygen(file(name), ...options);

export function addToAgent(...names: string[]): void {
  execFileSync("ssh-add", ["-q", ...names.map(file)], { env: process.env, stdio: "pipe" });
}

/** Writes ~/.ssh/config. OpenSSH takes the home from passwd, so it gets the file with -F. */
export function configure(...lines: string[]): void {
  const own = [`UserKnownHostsFile ${file("known_hosts")}`, "GlobalKnownHostsFile /dev/null"];
  writeFileSync(file("config"), `${[...lines, "Host *", ...own].join("\n")}\n`);
}

/** `settings`: more lines for sshd_config. */
export function useOperator(...settings: string[]): void {
  beforeAll(async () => {
    directory = mkdtempSync(join(os.tmpdir(), "pulumi-microvm-ssh-"));
    sshd = await startSshd(join(directory, "sshd"), settings);
    const socket = (process.env["SSH_AUTH_SOCK"] = join(directory, "agent"));
    agent = startProgram("ssh-agent", ["-D", "-a", socket]);
    await poll({ pauseMs: 20, attempts: 1_000 }, () =>
      Promise.resolve(existsSync(socket) || new PollAgain(new Error("ssh-agent has no socket"))),
    );
  }, 600_000);
  afterAll(async () => {
    agent.child.kill();
    await Promise.all([agent.finished, sshd.stop()]);
    rmSync(directory, { recursive: true });
  });
  beforeEach(() => {
    home = mkdtempSync(join(directory, "home-"));
    mkdirSync(file(""));
    process.env["SSH_AUTH_SOCK"] = join(directory, "agent");
    process.env["PULUMI_MICROVM_SSH_CONFIG"] = file("config");
    execFileSync("ssh-add", ["-qD"], { env: process.env });
    configure();
    jest.spyOn(modules.os, "userInfo").mockReturnValue({ ...os.userInfo(), homedir: home });
    // No name of these tests exists, and no name server is asked.
    jest
      .spyOn(modules.dns, "lookup")
      .mockImplementation((address) =>
        isIP(address) === 0
          ? Promise.reject(new Error("ENOTFOUND"))
          : Promise.resolve({ address, family: 4 }),
      );
  });
  afterEach(() => jest.restoreAllMocks());
}

/** A site whose host hv1 is the sshd. */
export function site(keys: object = {}, host: Partial<SshHop> = {}, others = {}): SshTarget {
  const { port, hostKey } = sshd;
  const hv1 = { address: "127.0.0.1", port, user: "root", hostKey, ...host };
  const config = localConfigSchema.parse({ hosts: { hv1, ...others }, ...keys });
  return { hop: requireHostConfig(config, "hv1"), config };
}

export const call = () => ({
  urn: "",
  status: () => undefined,
  deadline: Date.now() + 120_000,
  signal: new AbortController().signal,
});

export const open = ({ hop, config }: SshTarget): Promise<Client> =>
  connectSsh("hv1", hop, config, new Wait("hv1", call()));

/** Who is logged in. OpenSSH with our files must arrive as the same user. */
export async function whoami(target: SshTarget, opened = open(target)): Promise<string> {
  const client = await opened;
  const ours = await text(await client.exec("id -un")).finally(() => client.end());
  const files = mkdtempSync(file("files-"));
  writeSshFiles(files, sshConfigFiles(files, target));
  expect(await outputOf("ssh", ["-F", join(files, "config"), sshHostAlias(0), "id -un"])).toBe(
    ours,
  );
  return ours.trim();
}

export const read = (name: string): string => readFileSync(file(name), "utf8");
