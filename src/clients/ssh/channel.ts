/** One session or tunnel of a control master, as a stream (RFC 4254, section 5). */
import { Duplex, Readable } from "node:stream";
import { encodeSshStrings, uint32 } from "./keyFormat";
import type { SshWireReader } from "./keyFormat";

export const SSH_MESSAGE = {
  open: 90,
  opened: 91,
  notOpened: 92,
  window: 93,
  data: 94,
  stderr: 95,
  eof: 96,
  close: 97,
  request: 98,
  success: 99,
  failure: 100,
};

/** How much the host may send before we have read it, and in one message. */
export const SSH_WINDOW_BYTES = 2 * 1024 * 1024;
export const MAX_CHANNEL_BYTES = 32 * 1024;

export type SendSshMessage = (type: number, ...fields: Buffer[]) => void;

/** A session or a tunnel. It closes when the host has closed it and its output has been read. */
export class SshChannel extends Duplex {
  readonly stderr = new Readable({ read: () => undefined });
  /** Null until the command has ended, and if a signal or a lost connection has ended it. */
  exitCode: number | null = null;

  private isOpen = true;
  private received = 0;
  private unsent: { bytes: Buffer; done: () => void } | undefined;
  private onAnswer: ((hasStarted: boolean) => void) | undefined;

  /** `credit` and `largest`: how much we may send before the host has read it, and at once. */
  constructor(
    private readonly toHost: SendSshMessage,
    private credit: number,
    private readonly largest: number,
  ) {
    super({ autoDestroy: false });
  }

  /** Starts the command of a session. False if the host does not start it. */
  start(command: string): Promise<boolean> {
    this.send(
      SSH_MESSAGE.request,
      encodeSshStrings("exec"),
      Buffer.from([1]),
      encodeSshStrings(command),
    );
    return new Promise((resolve) => (this.isOpen ? (this.onAnswer = resolve) : resolve(false)));
  }

  receive(type: number, fields: SshWireReader): void {
    if (!this.isOpen) return;
    if (type === SSH_MESSAGE.data || type === SSH_MESSAGE.stderr) {
      if (type === SSH_MESSAGE.stderr) fields.uint32();
      const bytes = fields.string();
      this.received += bytes.length;
      if (this.received > SSH_WINDOW_BYTES) this.destroy();
      else if ((type === SSH_MESSAGE.data ? this : this.stderr).push(bytes)) this._read();
    } else if (type === SSH_MESSAGE.window) {
      this.credit += fields.uint32();
      this.flush();
    } else if (type === SSH_MESSAGE.request) {
      const name = fields.string().toString();
      // sshd's ClientAliveInterval ends a connection that does not answer.
      if (fields.take(1)[0] !== 0) this.send(SSH_MESSAGE.failure);
      if (name === "exit-status") this.exitCode = fields.uint32();
    } else if (type === SSH_MESSAGE.eof) this.push(null);
    else if (type === SSH_MESSAGE.close) this.closedByHost();
    else this.onAnswer?.(type === SSH_MESSAGE.success);
  }

  /** Also called if the connection is lost. */
  closedByHost(): void {
    this.close();
    this.push(null);
    // By then, a reader of `stderr` has got the rest.
    const destroy = (): void => void setImmediate(() => this.destroy());
    if (this.readableEnded) destroy();
    else this.once("end", destroy).read(0);
  }

  override _read(): void {
    if (this.received < SSH_WINDOW_BYTES / 2) return;
    this.send(SSH_MESSAGE.window, uint32(this.received));
    this.received = 0;
  }

  override _write(bytes: Buffer, _: unknown, done: () => void): void {
    this.unsent = { bytes, done };
    this.flush();
  }

  override _final(done: () => void): void {
    this.send(SSH_MESSAGE.eof);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.close();
    done(error);
  }

  private flush(): void {
    const { unsent } = this;
    if (unsent === undefined || !this.isOpen) return;
    while (unsent.bytes.length > 0) {
      const part = unsent.bytes.subarray(0, Math.min(this.credit, this.largest, MAX_CHANNEL_BYTES));
      if (part.length === 0) return;
      this.send(SSH_MESSAGE.data, uint32(part.length), part);
      this.credit -= part.length;
      unsent.bytes = unsent.bytes.subarray(part.length);
    }
    this.unsent = undefined;
    unsent.done();
  }

  private close(): void {
    this.send(SSH_MESSAGE.close);
    this.isOpen = false;
    this.onAnswer?.(false);
  }

  private send(type: number, ...fields: Buffer[]): void {
    if (this.isOpen) this.toHost(type, ...fields);
  }
}
