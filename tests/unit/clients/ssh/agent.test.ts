/** Logins with the keys of an SSH agent. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import type { Server, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import type { Client } from "../../../../src/clients/ssh/client";
import type { SshHop } from "../../../../src/contract/resources/config";
import { connectSsh } from "../../../../src/clients/ssh/connection";
import { sshConfigFiles } from "../../../../src/clients/ssh/sshConfig";
import { Wait } from "../../../../src/base/wait";
import { SecretValue } from "../../../../src/base/wire";
import { keyPair, startScriptedHost } from "../../../grpc/scriptedHost";
import type { ScriptedHost } from "../../../grpc/scriptedHost";
import { documented } from "../../../troubleshooting";

const before = process.env;
let directory: string;
let agent: Server;
let host: ScriptedHost;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-agent-"));
  host = await startScriptedHost(keyPair().publicKey);
});
afterEach(async () => {
  process.env = before;
  agent.close();
  await host.stop();
  rmSync(directory, { recursive: true });
});

const number = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
};
const text = (value: string | Buffer): Buffer =>
  Buffer.concat([number(Buffer.byteLength(value)), Buffer.from(value)]);

/** The types of messages, after their length. */
const [FAILURE, LIST, SIGN] = [5, 11, 13];

/** Called for each request for a signature. */
let onSign: (socket: Socket) => void = () => undefined;

/** It lists its keys (SSH_AGENT_IDENTITIES_ANSWER), but never signs. */
async function agentHas(...keys: Buffer[]): Promise<void> {
  const listed = keys.flatMap((key) => [text(key), text("alice")]);
  const answer = text(Buffer.concat([Buffer.from([12]), number(keys.length), ...listed]));
  agent = createServer((socket) => {
    let request = Buffer.alloc(0);
    socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => {
      request = Buffer.concat([request, chunk]);
      if (request.length < 4 || request.length < 4 + request.readUInt32BE()) return;
      if (request[4] === LIST) socket.write(answer);
      else if (request[4] === SIGN) onSign(socket);
      else socket.write(text(Buffer.from([FAILURE])));
      request = Buffer.alloc(0);
    });
  });
  const path = join(directory, "agent");
  await new Promise<void>((resolve) => agent.listen(path, resolve));
  process.env = { ...before, SSH_AUTH_SOCK: path };
}

const hop = (): SshHop => {
  const { port, hostKey } = host;
  return { address: "127.0.0.1", port, user: "root", hostKey };
};

function login(hv1 = hop(), more = {}): Promise<Client> {
  const config = parseProviderConfig({ hosts: JSON.stringify({ hv1 }), ...more });
  const limits = { deadline: Date.now() + 20_000, signal: new AbortController().signal };
  return connectSsh("hv1", hv1, config, new Wait("hv1", limits));
}

const securityKey = Buffer.concat([
  text("sk-ssh-ed25519@openssh.com"),
  text(Buffer.alloc(32, 1)),
  text("ssh:"),
]);

test("an agent without keys has no usable key", async () => {
  await agentHas();
  await expect(login()).rejects.toThrow(documented("key not accepted", 1));
  expect(host.offered).toEqual([]);
});

test("a FIDO key is offered last, because it needs a touch", async () => {
  const [, blob = ""] = (host.accepted = keyPair().publicKey).split(" ");
  await agentHas(securityKey, Buffer.from(blob, "base64"));
  onSign = (socket) => socket.end();
  await expect(login()).rejects.toThrow(/accepts SHA256:\S+, but the SSH agent did not sign/);
  expect(host.offered[0]).toBe(blob);
});

test("a key that the host does not know is refused", async () => {
  const [, blob = ""] = keyPair().publicKey.split(" ");
  await agentHas(Buffer.from(blob, "base64"));
  await expect(login()).rejects.toThrow("the host refused every key for user root");
});

test("the agent's keys of identity files are tried before its other keys", async () => {
  const blobs = [1, 2, 3].map(() => keyPair().publicKey.split(" ")[1] ?? "");
  const [first = "", second = "", ours = ""] = blobs;
  await agentHas(...blobs.map((blob) => Buffer.from(blob, "base64")));
  const file = join(directory, "id_ed25519");
  writeFileSync(`${file}.pub`, `ssh-ed25519 ${ours} alice\n`);
  await expect(login(hop(), { identityFiles: JSON.stringify([file]) })).rejects.toThrow(
    `the host refused every key for user root; ${file} does not exist`,
  );
  expect(host.offered).toEqual([ours, first, second]);
});

test("a host that accepts the secret key needs no key of the agent, also for copies", async () => {
  await agentHas();
  const { privateKey, publicKey } = keyPair();
  host.accepted = publicKey;
  const hv1 = hop();
  const target = { hop: hv1, config: parseProviderConfig({ hosts: "{}" }) };
  expect(sshConfigFiles("/run", target).get("config")).not.toContain("IdentityAgent none");
  (await login(hv1, { privateKey: new SecretValue(privateKey) })).end();
  expect(sshConfigFiles("/run", target).get("config")).toContain("IdentityAgent none");
});

test("a jump host refuses a key once, however many hosts are behind it", async () => {
  await agentHas();
  const [wrong, right] = [keyPair(), keyPair()];
  host.accepted = right.publicKey;
  const file = join(directory, "id");
  writeFileSync(file, right.privateKey);
  const inner = await startScriptedHost(wrong.publicKey);
  host.tunnels.set("192.0.2.11:22", inner.port);
  const config = parseProviderConfig({
    ...{ hosts: "{}", identityFiles: JSON.stringify([file]) },
    privateKey: new SecretValue(wrong.privateKey),
  });
  const limits = { deadline: Date.now() + 60_000, signal: new AbortController().signal };
  const behind = { address: "192.0.2.11", port: 22, user: "root", hostKey: inner.hostKey };
  const logins = ["hv1", "hv2", "hv3"].map(async (name) =>
    (await connectSsh(name, { ...behind, jump: hop() }, config, new Wait(name, limits))).end(),
  );
  await Promise.all(logins).finally(inner.stop);
  expect(host.offered.filter((key) => wrong.publicKey.endsWith(key))).toHaveLength(1);
});

test("an agent has 30 s to sign, because it may wait for a PIN or a touch", async () => {
  const { publicKey } = keyPair();
  host.accepted = publicKey;
  await agentHas(Buffer.from(publicKey.split(" ")[1] ?? "", "base64"));
  const asked = new Promise<Socket>((resolve) => (onSign = resolve));
  const config = parseProviderConfig({ hosts: JSON.stringify({ hv1: hop() }) });
  const run = new AbortController();
  jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask", "setImmediate"] });
  try {
    const wait = new Wait("hv1", { deadline: Date.now() + 600_000, signal: run.signal });
    const failed = expect(connectSsh("hv1", hop(), config, wait)).rejects.toThrow("PIN or a touch");
    const socket = await asked;
    await jest.advanceTimersByTimeAsync(29_000);
    expect([wait.cause, socket.closed]).toEqual(["", false]);
    await jest.advanceTimersByTimeAsync(1_000);
    while (wait.cause === "") await new Promise(setImmediate);
    expect(wait.cause).toContain("the login timed out; the SSH agent may be waiting for a PIN");
    run.abort();
    await failed;
    socket.destroy();
  } finally {
    jest.useRealTimers();
  }
});
