/** An error of a connection names its cause, against real sockets and a real sshd. */
import { createServer } from "node:net";
import type { Socket } from "node:net";
import { Wait } from "../../src/base/wait";
import { openSshTunnel } from "../../src/clients/ssh/connection";
import { attemptSshLogin } from "../../src/clients/ssh/handshake";
import { encodeSshStrings, uint32 } from "../../src/clients/ssh/keyFormat";
import { NO_KEYS } from "../../src/clients/ssh/userConfig";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { call, file, newKey, open, site, sshd, useOperator } from "./operator";

useOperator();

let key: string;
const keys = () => ({ identityFiles: [file("id")] });
beforeEach(() => {
  key = newKey("id");
  sshd.authorize({ root: [key], ops: [key] });
});

/** A server on loopback. */
async function listen(serve: (socket: Socket) => void) {
  const server = createServer((socket) => serve(socket.on("error", () => undefined).resume()));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" ? (address?.port ?? 0) : 0;
  return { port, close: () => new Promise((resolve) => server.close(resolve)) };
}

async function closedPort(): Promise<number> {
  const { port, close } = await listen(() => undefined);
  await close();
  return port;
}

test("a closed port is not the network, also behind a jump host", async () => {
  const port = await closedPort();
  await expect(open(site(keys(), { port }))).rejects.toThrow(
    /nothing listens on this port.*\n {2}Start sshd/,
  );
  const jump = site().hop;
  await expect(open(site(keys(), { port, jump }))).rejects.toThrow(
    /Connection refused\n {2}Start sshd/,
  );
});

test("a silent hypervisor gets both ways on, unlike a silent jump host", async () => {
  const dead = site(keys(), { port: await closedPort() });
  await expect(open(dead)).rejects.toThrow(/maintenance: true.*\n.*forget: true.* recover/);
  await expect(open(site(keys(), { jump: dead.hop }))).rejects.toThrow(/port in the site\.$/);
});

test("a changed host key is printed for the site, also behind a jump host", async () => {
  const hostKey = key.split(" ", 2).join(" ");
  const refused = open(site(keys(), { hostKey, jump: site().hop }));
  await expect(refused).rejects.toThrow(`hostKey: "${sshd.hostKey}"\n`);
  await expect(refused).rejects.toThrow(/still has its data.* up.*\n.*reinstalled.* recover/);
});

test("another kind of server is quoted", async () => {
  const { port, close } = await listen((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"));
  await expect(open(site(keys(), { port })).finally(close)).rejects.toThrow(
    /not an SSH server: it answered "HTTP\/1.1 400 Bad Request"\n.*the port in the site/,
  );
});

test("only the pinned key proves a server, not the text that it sends", async () => {
  const lines = "bye\ndebug1: SSH2_MSG_NEWKEYS received\ndebug1: Will attempt key: /tmp";
  const farewell = Buffer.concat([Buffer.from([1]), uint32(2), encodeSshStrings(lines, "")]);
  const padding = 16 - ((farewell.length + 5) % 8);
  const packet = encodeSshStrings(
    Buffer.concat([Buffer.from([padding]), farewell, Buffer.alloc(padding)]),
  );
  const other = await listen((socket) => {
    socket.write(Buffer.concat([Buffer.from("SSH-2.0-other\r\n"), packet]));
  });
  const shake = (port: number, hostKey = sshd.hostKey) => {
    const route = { address: "127.0.0.1", port, user: "root", keys: NO_KEYS, notes: [] };
    const server = { hostKey, route, timeoutMs: 30_000, open: undefined };
    return attemptSshLogin(server, [], new Wait("vm1", call()));
  };
  const forged = await shake(other.port).finally(other.close);
  expect([forged.progress.farewell?.slice(0, 3), forged.isProved]).toEqual(["bye", false]);
  expect((await shake(sshd.port, key)).isProved).toBe(false);
  expect((await shake(sshd.port)).isProved).toBe(true);
});

test("a key that may not forward", async () => {
  sshd.authorize({ root: [`no-port-forwarding ${key}`] });
  const client = await open(site(keys()));
  const stream = openSshTunnel("hv1", client, "127.0.0.1", sshd.port, new Wait("hv1", call()));
  await expect(stream.finally(() => client.end())).rejects.toThrow(
    /forbids TCP forwarding.*\n.*options of your key/,
  );
});

test("sudo that asks for a password", async () => {
  const pool = new HostPool(site(keys(), { user: "alice" }).config);
  const facts = pool.get("hv1").read(call());
  await expect(facts.finally(() => pool.close())).rejects.toThrow(
    /hv1: sudo asks for a password.*\n.*NOPASSWD/,
  );
});
