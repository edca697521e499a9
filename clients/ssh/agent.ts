/** A client of the SSH agent (draft-miller-ssh-agent). That of ssh2 hides certificates and FIDO. */
import { createConnection } from "node:net";
import { Reader, parseBlob, strings, uint32 } from "./keyFormat";
import type { PublicKey } from "./keyFormat";

const LIST = { request: 11, answer: 12 };
const SIGN = { request: 13, answer: 14 };
const SIGN_FLAGS: Readonly<Record<string, number>> = { "rsa-sha2-256": 2, "rsa-sha2-512": 4 };

export async function agentKeys(socket: string, signal: AbortSignal): Promise<PublicKey[]> {
  const answer = await ask(socket, LIST, Buffer.alloc(0), signal);
  const keys: PublicKey[] = [];
  for (let left = answer.uint32(); left > 0; left--) {
    const key = parseBlob(answer.string());
    answer.string(); // The comment.
    if (key !== undefined) keys.push(key);
  }
  return keys;
}

/** The signature, with the name of its algorithm. */
export async function agentSignature(
  socket: string,
  key: PublicKey,
  { data, algorithm, signal }: SignRequest,
): Promise<Buffer> {
  const request = Buffer.concat([strings(key.blob, data), uint32(SIGN_FLAGS[algorithm] ?? 0)]);
  return (await ask(socket, SIGN, request, signal)).string();
}

export interface SignRequest {
  data: Buffer;
  algorithm: string;
  signal: AbortSignal;
}

function ask(path: string, kind: typeof LIST, body: Buffer, signal: AbortSignal): Promise<Reader> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ path, signal });
    let received = Buffer.alloc(0);
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("it closed the connection")));
    socket.on("data", (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length < 4 || received.length < 4 + received.readUInt32BE()) return;
      if (received[4] === kind.answer) resolve(new Reader(received.subarray(5)));
      else reject(new Error("it refused the request"));
      socket.destroy();
    });
    socket.write(strings(Buffer.concat([Buffer.from([kind.request]), body])));
  });
}
