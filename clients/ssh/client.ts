/**
 * Opens sessions and tunnels through the socket of a control master, in its proxy mode (OpenSSH's
 * PROTOCOL.mux). An `ssh -S` for each would cost a process, and would not tell why a tunnel failed,
 * or whether a command had started when the connection was lost.
 */
import type { Duplex } from "node:stream";
import { Channel, MESSAGE, MESSAGE_BYTES, WINDOW_BYTES } from "./channel";
import type { Send } from "./channel";
import { Reader, strings, uint32 } from "./keyFormat";

/** MUX_MSG_HELLO with its version, and MUX_C_PROXY with an id. The master answers each. */
const GREETINGS = [
  [1, 4],
  [0x1000000f, 0],
];

export class NotOpened extends Error {
  constructor(
    message = "the connection was lost",
    /** The host's reason (RFC 4254, section 5.1). Undefined if it has given none. */
    readonly reason?: number,
  ) {
    super(message);
  }
}

interface Opening {
  resolve: (channel: Channel) => void;
  reject: (error: NotOpened) => void;
}

export class Client {
  readonly closed: Promise<void>;
  private readonly channels = new Map<number, Channel | Opening>();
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
        if (channel instanceof Channel) channel.closedByHost();
        else channel.reject(new NotOpened());
      }
    });
    socket.write(strings(...GREETINGS.map((numbers) => Buffer.concat(numbers.map(uint32)))));
  }

  /** Resolves when the command runs. */
  async exec(command: string): Promise<Channel> {
    const channel = await this.open("session");
    if (await channel.start(command)) return channel;
    channel.destroy();
    throw new NotOpened(this.socket.destroyed ? undefined : "it did not start the command");
  }

  /** A TCP connection that the host makes. */
  tunnel(address: string, port: number): Promise<Channel> {
    const from = [strings("127.0.0.1"), uint32(0)];
    return this.open("direct-tcpip", strings(address), uint32(port), ...from);
  }

  end(): void {
    this.socket.destroy();
  }

  private open(kind: string, ...fields: Buffer[]): Promise<Channel> {
    if (this.socket.destroyed) return Promise.reject(new NotOpened());
    const id = this.nextId++;
    const numbers = [id, WINDOW_BYTES, MESSAGE_BYTES].map(uint32);
    this.send(MESSAGE.open, strings(kind), ...numbers, ...fields);
    return new Promise((resolve, reject) => this.channels.set(id, { resolve, reject }));
  }

  /** The first byte of a message is the length of its padding. */
  private send(type: number, ...fields: Buffer[]): void {
    this.socket.write(strings(Buffer.concat([Buffer.from([0, type]), ...fields])));
  }

  private read(chunk: Buffer): void {
    this.unread = Buffer.concat([this.unread, chunk]);
    while (this.unread.length >= 4 && this.unread.length >= 4 + this.unread.readUInt32BE()) {
      const message = new Reader(this.unread).string();
      this.unread = this.unread.subarray(4 + message.length);
      try {
        if (this.greetingsLeft-- <= 0) this.receive(new Reader(message));
      } catch (error) {
        // The master passes a damaged message of the host on.
        if (!(error instanceof RangeError)) throw error;
        this.end();
      }
    }
  }

  private receive(fields: Reader): void {
    const type = fields.take(2).readUInt8(1);
    const id = fields.uint32();
    const known = this.channels.get(id);
    if (known instanceof Channel) {
      known.receive(type, fields);
      if (type === MESSAGE.close) this.channels.delete(id);
    } else if (type === MESSAGE.opened) {
      const hostId = uint32(fields.uint32());
      const send: Send = (type, ...rest) => this.send(type, hostId, ...rest);
      const channel = new Channel(send, fields.uint32(), fields.uint32());
      // Data after the end is an error of the stream, maybe before its user listens.
      channel.on("error", () => channel.destroy());
      this.channels.set(id, channel);
      known?.resolve(channel);
    } else if (type === MESSAGE.notOpened) {
      const reason = fields.uint32();
      const text = fields.string().toString();
      this.channels.delete(id);
      known?.reject(new NotOpened(text || "the host refused it", reason));
    }
  }
}
