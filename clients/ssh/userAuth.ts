/**
 * Lets ssh2 log in with any identity. ssh2 1.17 cannot encode the signature of a certificate, whose
 * algorithm differs from the key's, or of a FIDO key, which has more fields. So this file writes
 * the signed request (RFC 4252, section 7). Only this file uses internals of ssh2.
 */
import { createRequire } from "node:module";
import { utils } from "ssh2";
import type { Client, ParsedKey, PublicKeyAuthMethod } from "ssh2";
import { z } from "zod";
import { messageOf } from "../../base/errors";
import type { Keyring } from "./authentication";
import { fingerprint } from "./hostKey";
import { strings, withoutCertificate } from "./keyFormat";
import type { PublicKey } from "./keyFormat";

interface Protocol {
  /** Without `sign`, it asks whether the key would be accepted. */
  authPK: (user: string, key: ParsedKey, algorithm?: string, sign?: (data: Buffer) => void) => void;
  authNone: (user: string) => void;
  _authsQueue: string[];
  _packetRW: {
    write: {
      allocStart: number;
      alloc: (length: number) => Buffer;
      finalize: (packet: Buffer) => Buffer;
    };
  };
}

const internals = z.object({ _protocol: z.custom<Protocol>() });
const { sendPacket } = z
  .object({ sendPacket: z.custom<(protocol: Protocol, packet: Buffer) => void>() })
  .parse(createRequire(__filename)("ssh2/lib/protocol/utils.js"));

/** Makes ssh2 offer the key. ssh2 accepts only objects that come from its parser. */
export function methodFor(username: string, { type, blob }: PublicKey): PublicKeyAuthMethod {
  const any = strings("ssh-ed25519", Buffer.alloc(32, 1)).toString("base64");
  const parsed = utils.parseKey(`ssh-ed25519 ${any}`);
  if (parsed instanceof Error) throw parsed;
  const key = Object.assign(parsed, {
    // ssh2 selects the hash only for plain RSA keys.
    type: type.replace(/^ssh-rsa-cert/, "rsa-sha2-512-cert"),
    getPublicSSH: () => blob,
    isPrivateKey: () => true,
  });
  return { type: "publickey", username, key };
}

/** After `client.connect`: the current identity of the keyring signs the requests. */
export function signWith(client: Client, keys: Keyring, signal: AbortSignal): void {
  const protocol = internals.parse(client)._protocol;
  const request = protocol.authPK.bind(protocol);
  const send = async (user: string, data: Buffer, algorithm: string): Promise<void> => {
    const identity = keys.current;
    if (identity === undefined) return;
    try {
      const signature = await identity.sign({ data, algorithm, signal });
      if (!signal.aborted) sendSigned(protocol, data, signature);
    } catch (error) {
      if (signal.aborted) return;
      const signer = "file" in identity.holder ? identity.holder.file : "the SSH agent";
      const key = fingerprint(identity.key.blob);
      keys.note(`the host accepts ${key}, but ${signer} did not sign: ${messageOf(error)}`);
      // The host rejects this request, and ssh2 goes on to the next key.
      protocol.authNone(user);
    }
  };
  protocol.authPK = (user, key, algorithm, sign) => {
    const signed = (data: Buffer): void => {
      const sent = send(user, data, withoutCertificate(algorithm ?? key.type));
      sent.catch((error: unknown) => client.emit("error", error));
    };
    request(user, key, algorithm, sign && signed);
  };
}

/** `data` is the session's identifier, followed by the request without its signature. */
function sendSigned(protocol: Protocol, data: Buffer, signature: Buffer): void {
  const payload = Buffer.concat([data.subarray(4 + data.readUInt32BE()), strings(signature)]);
  const { write } = protocol._packetRW;
  const start = write.allocStart;
  const packet = write.alloc(payload.length);
  packet.set(payload, start);
  protocol._authsQueue.push("publickey");
  sendPacket(protocol, write.finalize(packet));
}
