/** The control master and its channels, against a real sshd with unusual settings. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { startProgram } from "../../src/base/process";
import { PollAgain, poll } from "../../src/base/wait";
import type { Client } from "../../src/clients/ssh/client";
import { configure, file, newKey, open, read, site, sshd, useOperator, whoami } from "./operator";

useOperator(
  "KexAlgorithms mlkem768x25519-sha256,sntrup761x25519-sha512@openssh.com",
  ...["Ciphers +aes256-cbc", "RekeyLimit 4M", "ClientAliveInterval 1", "ClientAliveCountMax 3"],
);

let key: string;
beforeEach(() => sshd.authorize({ root: [(key = newKey("id"))] }));
const target = () => site({ identityFiles: [file("id")] });

async function withClient(work: (client: Client) => Promise<void>): Promise<void> {
  const client = await open(target());
  await work(client).finally(() => client.end());
}

test("a host with only post-quantum key exchange is reached", async () => {
  expect(await whoami(target())).toBe("root");
});

test("the user's options apply", async () => {
  sshd.authorize({ root: [`from="127.0.0.9" ${key}`] });
  await expect(open(target())).rejects.toThrow("refused every key");
  configure("BindAddress 127.0.0.9", "Ciphers aes256-cbc");
  expect(await whoami(target())).toBe("root");
});

test("a key file works although others can read it, or an editor has changed it", async () => {
  chmodSync(file("id"), 0o644);
  expect(await whoami(target())).toBe("root");
  chmodSync(file("id"), 0o600);
  writeFileSync(file("id"), read("id").trim().replaceAll("\n", "\r\n"));
  expect(await whoami(target())).toBe("root");
});

test("data passes both ways, across new keys and beside a channel that nobody reads", () =>
  withClient(async (client) => {
    const unread = await client.exec("cat /dev/zero");
    const data = randomBytes(9_000_001);
    const echoed = await buffer((await client.exec("cat")).end(data));
    expect(echoed.equals(data)).toBe(true);
    expect(unread.readableLength).toBeLessThan(3 * 1024 * 1024);
  }));

test("a silent command outlasts ClientAliveInterval, and 255 is its own exit code", () =>
  withClient(async (client) => {
    const channel = await client.exec("sleep 6; exit 255");
    await once(channel.resume(), "close");
    expect(channel.exitCode).toBe(255);
  }));

test("a lost connection leaves no exit code, and opens nothing more", () =>
  withClient(async (client) => {
    const channel = await client.exec("read -r _; kill -9 $PPID");
    await once(channel.end().resume(), "close");
    expect(channel.exitCode).toBeNull();
    await expect(client.exec("true")).rejects.toThrow("the connection was lost");
  }));

test("tunnels that fail leave the connection usable", () =>
  withClient(async (client) => {
    for (let count = 0; count < 200; count++) {
      await expect(client.tunnel("127.0.0.9", sshd.port)).rejects.toThrow("Connection refused");
    }
    expect(await text(await client.exec("echo here"))).toBe("here\n");
  }));

/** The ids of the processes whose arguments contain the text. */
function processesWith(part: string): string[] {
  return readdirSync("/proc").filter((id) => {
    try {
      return readFileSync(`/proc/${id}/cmdline`, "utf8").includes(part);
    } catch {
      return false;
    }
  });
}

const until = (what: string, holds: () => boolean) =>
  poll({ pauseMs: 50, attempts: 1_200 }, () =>
    Promise.resolve(holds() || new PollAgain(new Error(`not true: ${what}`))),
  );

test.each([
  ["after", false],
  ["during", true],
])("a process that is killed %s a login leaves no master, proxy or key", async (_, hangs) => {
  const runtime = file("runtime");
  mkdirSync(runtime);
  if (hangs) configure(`ProxyCommand sh -c 'sleep 600; :' ${runtime}/proxy`);
  const program = `
    const { hop, config } = JSON.parse(fs.readFileSync(0));
    const limits = { deadline: Infinity, signal: new AbortController().signal };
    const wait = new (require("./base/wait").Wait)("hv1", limits);
    require("./clients/ssh/connection").connectSsh("hv1", hop, config, wait)
      .then(() => console.log())`;
  const { child } = startProgram(process.execPath, ["-e", program], {
    cwd: resolve(__dirname, "../../bin/src"),
    env: { ...process.env, XDG_RUNTIME_DIR: runtime, SHELL: hangs ? "/bin/sh" : "/bin/false" },
    input: JSON.stringify(site({ privateKey: read("id") })),
  });
  try {
    if (hangs) await until("the proxy runs", () => processesWith(`${runtime}/proxy`).length > 0);
    else await once(child.stdout ?? child, "data");
    expect(processesWith(runtime).length).toBeGreaterThan(1);
    expect(readdirSync(runtime)).toHaveLength(hangs ? 1 : 0);
  } finally {
    child.kill("SIGKILL");
  }
  await until("all have ended", () => processesWith(runtime).length === 0);
  expect(readdirSync(runtime)).toEqual([]);
});
