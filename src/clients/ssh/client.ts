/**
 * Opens sessions and tunnels through the socket of a control master, in its proxy mode (OpenSSH's
 * PROTOCOL.mux). An `ssh -S` for each would cost a process, and would not tell why a tunnel failed,
 * or whether a command had started when the connection was lost.
 */
import type { Duplex } from "node:stream";
import { SshChannel, SSH_MESSAGE, MAX_CHANNEL_BYTES, SSH_WINDOW_BYTES } from "./channel";
import type { SendSshMessage } from "./channel";
import { SshWireReader, encodeSshStrings, uint32 } from "./keyFormat";

/** MUX_MSG_HELLO with its version, and MUX_C_PROXY with an id. The master answers each. */
const GREETINGS = [
  [1, 4],
  [0x1000000f, 0],
];

export class ChannelOpenError extends Error {
  constructor(
    message = "the connection was lost",
    /** The host's reason (RFC 4254, section 5.1). Undefined if it has given none. */
    readonly reason?: number,
  ) {
    super(message);
  }
}

interface Opening {
  resolve: (channel: SshChannel) => void;
  reject: (error: ChannelOpenError) => void;
}

export class Client {
  readonly closed: Promise<void>;
  private readonly channels = new Map<number, SshChannel | Opening>();
  private nextId = 0;
  private greetingsLeft = GREETINGS.length;
  private unread: Buffer = Buffer.alloc(0);

  /** `user`: who is logged in. It can come from the user's configuration. */
  constructor(
    private readonly socket: Duplex,
    readonly user: string,
  ) {
    this.closed = new Promise((resolve) => socket.once("close", () => resolve()));
    socket.on("error", () => undefined).on("data", (chunk: Buffer) => this.read(chunk));
    socket.once("close", () => {
      for (const channel of this.channels.values()) {
        if (channel instanceof SshChannel) channel.closedByHost();
        else channel.reject(new ChannelOpenError());
      }
    });
    socket.write(
      encodeSshStrings(...GREETINGS.map((numbers) => Buffer.concat(numbers.map(uint32)))),
    );
  }

  /** Resolves when the command runs. */
  async exec(command: string): Promise<SshChannel> {
    const channel = await this.open("session");
    if (await channel.start(command)) return channel;
    channel.destroy();
    throw new ChannelOpenError(this.socket.destroyed ? undefined : "it did not start the command");
  }

  /** A TCP connection that the host makes. */
  tunnel(address: string, port: number): Promise<SshChannel> {
    const from = [encodeSshStrings("127.0.0.1"), uint32(0)];
    return this.open("direct-tcpip", encodeSshStrings(address), uint32(port), ...from);
  }

  end(): void {
    this.socket.destroy();
  }

  private open(kind: string, ...fields: Buffer[]): Promise<SshChannel> {
    if (this.socket.destroyed) return Promise.reject(new ChannelOpenError());
    const id = this.nextId++;
    const numbers = [id, SSH_WINDOW_BYTES, MAX_CHANNEL_BYTES].map(uint32);
    this.send(SSH_MESSAGE.open, encodeSshStrings(kind), ...numbers, ...fields);
    return new Promise((resolve, reject) => this.channels.set(id, { resolve, reject }));
  }

  /** The first byte of a message is the length of its padding. */
  private send(type: number, ...fields: Buffer[]): void {
    const message = Buffer.concat([uint32(0), Buffer.from([0, type]), ...fields]);
    message.writeUInt32BE(message.length - 4);
    this.socket.write(message);
  }

  private read(chunk: Buffer): void {
    this.unread = this.unread.length === 0 ? chunk : Buffer.concat([this.unread, chunk]);
    while (this.unread.length >= 4 && this.unread.length >= 4 + this.unread.readUInt32BE()) {
      const message = new SshWireReader(this.unread).string();
      this.unread = this.unread.subarray(4 + message.length);
      try {
        if (this.greetingsLeft-- <= 0) this.receive(new SshWireReader(message));
      } catch (error) {
        // The master passes a damaged message of the host on.
        if (!(error instanceof RangeError)) throw error;
        this.end();
      }
    }
  }

  private receive(fields: SshWireReader): void {
    const type = fields.take(2).readUInt8(1);
    const id = fields.uint32();
    const known = this.channels.get(id);
    if (known instanceof SshChannel) {
      known.receive(type, fields);
      if (type === SSH_MESSAGE.close) this.channels.delete(id);
    } else if (type === SSH_MESSAGE.opened) {
      const hostId = uint32(fields.uint32());
      const send: SendSshMessage = (type, ...rest) => this.send(type, hostId, ...rest);
      const channel = new SshChannel(send, fields.uint32(), fields.uint32());
      // Data after the end is an error of the stream, maybe before its user listens.
      channel.on("error", () => channel.destroy());
      this.channels.set(id, channel);
      known?.resolve(channel);
    } else if (type === SSH_MESSAGE.notOpened) {
      const reason = fields.uint32();
      const text = fields.string().toString();
      this.channels.delete(id);
      known?.reject(new ChannelOpenError(text || "the host refused it", reason));
    }
  }
}
