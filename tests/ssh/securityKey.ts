/** A FIDO key in software (OpenSSH's PROTOCOL.u2f): its key file, and an agent that has it. */
import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { createServer } from "node:net";
import type { Server } from "node:net";
import { SshWireReader, encodeSshStrings, uint32 } from "../../src/clients/ssh/keyFormat";

const TYPE = "sk-ssh-ed25519@openssh.com";
const TOUCHED = Buffer.from([1]);
const pair = generateKeyPairSync("ed25519");
const point = pair.publicKey.export({ type: "spki", format: "der" }).subarray(-32);
const blob = encodeSshStrings(TYPE, point, "ssh:");
const sha256 = (data: string | Buffer): Buffer => createHash("sha256").update(data).digest();

export const publicKey = `${TYPE} ${blob.toString("base64")}`;

export function keyFile(): string {
  const secret = Buffer.concat([
    uint32(7),
    uint32(7),
    blob,
    TOUCHED,
    encodeSshStrings("handle", "", ""),
  ]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7].slice(0, (8 - (secret.length % 8)) % 8));
  const body = Buffer.concat([
    Buffer.from("openssh-key-v1\0"),
    encodeSshStrings("none", "none", ""),
    uint32(1),
    encodeSshStrings(blob, Buffer.concat([secret, padding])),
  ]).toString("base64");
  const label = "OPENSSH PRIVATE KEY";
  return `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;
}

function answerTo(request: Buffer): Buffer {
  if (request[4] === 11)
    return Buffer.concat([Buffer.from([12]), uint32(1), encodeSshStrings(blob, "")]);
  if (request[4] !== 13) return Buffer.from([5]);
  const reader = new SshWireReader(request.subarray(5));
  reader.string();
  const state = Buffer.concat([TOUCHED, uint32(1)]);
  const signed = Buffer.concat([sha256("ssh:"), state, sha256(reader.string())]);
  const signature = Buffer.concat([
    encodeSshStrings(TYPE, sign(null, signed, pair.privateKey)),
    state,
  ]);
  return Buffer.concat([Buffer.from([14]), encodeSshStrings(signature)]);
}

export async function startAgent(path: string): Promise<Server> {
  const agent = createServer((socket) => {
    let request = Buffer.alloc(0);
    socket.on("data", (chunk: Buffer) => {
      request = Buffer.concat([request, chunk]);
      if (request.length < 4 || request.length < 4 + request.readUInt32BE()) return;
      socket.write(encodeSshStrings(answerTo(request)));
      request = Buffer.alloc(0);
    });
  });
  await new Promise<void>((resolve) => agent.listen(path, resolve));
  return agent;
}
