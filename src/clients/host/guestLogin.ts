/** Logs in to a guest through its hypervisor, with the key that the hypervisor's probe reports. */
import type { Duplex } from "node:stream";
import { ownCommand } from "../../contract/commands";
import type { SshHop } from "../../contract/resources/config";
import { ProviderError, hasReason, isUnanswered } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";
import type { GuestFacts } from "./facts/guestFacts";
import type { HostFacts } from "./facts/hostFacts";
import { isVmDown } from "./facts/vmFacts";
import type { GuestAddress } from "./guest";
import type { MachineClient, HostClient } from "./host";
import { callFromWait } from "./operation";
import type { Call } from "./operation";
import type { ProviderConfig } from "../../base/configSchema";
import type { Client } from "../ssh/client";
import { login } from "../ssh/connection";
import { networkErrorRemedy } from "../ssh/loginErrors";
import type { LoginRemedies } from "../ssh/loginErrors";
import { PollAgain, poll, within } from "../../base/wait";
import type { Wait } from "../../base/wait";

const PORT = 22;
/** An unused address is refused after some seconds. A guest that is down drops packets. */
const TUNNEL_SECONDS = 15;
/** A guest that restarts its network or its sshd does not respond for a while. */
const CONNECT_MS = 60_000;
const RETRY_MS = 500;
/**
 * A guest that does not respond for this long is silent. Some callers wait only for a moment. Less
 * than TUNNEL_SECONDS, because timers can fire early: many callers give up before a second tunnel.
 */
const SILENT_AFTER_MS = 14_000;
/** Each resource of a preview would wait for a silent guest again. */
const SILENT_MS = 60_000;
/** These errors of a tunnel are not about the guest, and no retry helps. */
const FINAL: readonly ErrorReason[] = ["cancelled", "checks", "authentication", "host-key"];

/** Opens the connection to a guest, and knows whether its pinned key is still current. */
export class GuestLogin {
  /** The pinned key of the current connection. */
  private pin: string | undefined;
  /** Why the guest is silent, and until when a process that only reads does not try again. */
  private silence: { error: ProviderError; until: number } | undefined;

  /** `isChanging`: whether the process changes something, so that guests may start at any time. */
  constructor(
    private readonly via: HostClient,
    private readonly guest: GuestAddress,
    private readonly config: ProviderConfig,
    private readonly isChanging: () => boolean,
  ) {}

  /** Retries while the guest does not respond. Never retries a wrong key or a refused login. */
  async open(wait: Wait): Promise<Client> {
    this.pin = undefined;
    if (!this.isChanging()) await this.refuseSilent(wait);
    const { client } = await poll({ signal: wait.signal, pauseMs: RETRY_MS }, ({ waitedMs }) =>
      this.attempt(wait).catch((error: unknown) => {
        if (!hasReason(error, "unreachable", "busy")) throw error;
        if (waitedMs() >= SILENT_AFTER_MS) this.keepSilence(wait, error);
        if (waitedMs() >= CONNECT_MS) throw error;
        const doing = `waiting for the SSH server of ${where(this.guest)}`;
        return new PollAgain(error, () => wait.failed(doing, error));
      }),
    );
    return client;
  }

  /** Fails at once if the VM does not run, or if the guest was silent a moment ago. */
  private async refuseSilent(wait: Wait): Promise<void> {
    if (this.silence !== undefined && Date.now() < this.silence.until) throw this.silence.error;
    const { vms } = await this.via.read(callFromWait(wait));
    if (isVmDown(vms.get(this.guest.name))) throw this.stopped();
  }

  private stopped(): ProviderError {
    return new ProviderError(
      "unreachable",
      `${where(this.guest)}: its VM does not run on ${this.via.name}`,
      "up starts it, unless the site has running: false for it. To see why it stopped: " +
        ownCommand(`logs ${this.guest.name}`),
    );
  }

  private keepSilence(wait: Wait, { remedy }: ProviderError): void {
    const what = `${where(this.guest)}: timed out while ${wait.now()}`;
    this.silence = {
      error: new ProviderError("unreachable", what, remedy),
      until: Date.now() + SILENT_MS,
    };
  }

  /** One login, without retries. `hop` has the pinned key. */
  async attempt(wait: Wait): Promise<{ client: Client; hop: SshHop }> {
    const { name, address } = this.guest;
    const hostKey = await this.requirePin(wait);
    const hop = { address, port: PORT, user: "root", hostKey };
    const via = this.config.hosts[this.via.name];
    const advice = adviceOf(this.via.name, name);
    const open = (): Promise<Duplex> => this.tunnel(wait);
    const client = await login({ name, hop, via, advice, open }, this.config, wait);
    this.pin = hostKey;
    this.silence = undefined;
    return { client, hop };
  }

  /** The guest was recreated with another key, so the connection leads to the previous guest. */
  isStale(facts: HostFacts): boolean {
    return this.pin !== undefined && facts.vms.get(this.guest.name)?.hostKey !== this.pin;
  }

  private async requirePin(wait: Wait): Promise<string> {
    const { name } = this.guest;
    const facts = await this.via.read(callFromWait(wait));
    const hostKey = facts.vms.get(name)?.hostKey;
    if (hostKey !== undefined) return hostKey;
    throw new ProviderError(
      "guest",
      `${where(this.guest)}: its hypervisor ${this.via.name} has no SSH host key to pin`,
      `The key is made before the VM starts: restart microvm@${name} on ${this.via.name}.`,
    );
  }

  private async tunnel(wait: Wait): Promise<Duplex> {
    const { name, address } = this.guest;
    const call = callFromWait(wait);
    const { deadline } = within(call, TUNNEL_SECONDS);
    wait.doing = () => `opening a tunnel to ${where(this.guest)}`;
    try {
      const limited = { ...call, deadline: Math.min(call.deadline, deadline) };
      return await this.via.stream(limited, address, PORT);
    } catch (error) {
      if (!(error instanceof ProviderError) || FINAL.includes(error.reason)) throw error;
      // Only a failure of the hypervisor's own connection has a remedy.
      const isOfGuest = error.remedy === undefined;
      if (isOfGuest && isVmDown((await this.via.read(call)).vms.get(name))) throw this.stopped();
      throw new ProviderError(
        "unreachable",
        `${name} (${address}:${PORT}): cannot be reached from ${this.via.name}: ${error.what}`,
        error.remedy ?? networkErrorRemedy(error.what, adviceOf(this.via.name, name)),
      );
    }
  }
}

/**
 * The guest's facts. If the guest runs but does not respond in time, the error names the guest and
 * the cause.
 */
export async function readGuestFacts(
  host: MachineClient<GuestFacts>,
  guest: GuestAddress,
  call: Call,
  seconds: number,
): Promise<GuestFacts> {
  const started = Date.now();
  try {
    return await host.read(within(call, seconds));
  } catch (error) {
    if (call.signal.aborted || !isUnanswered(error)) throw error;
    const took = Math.round((Date.now() - started) / 1000);
    throw new ProviderError(
      "guest",
      `${where(guest)} runs, but its SSH server did not answer in ${took} s: ${error.what}`,
      error.remedy ?? `Check what the guest prints: ${ownCommand(`logs ${guest.name}`)}`,
    );
  }
}

function where({ name, address }: GuestAddress): string {
  return `${name} (${address})`;
}

function adviceOf(hypervisor: string, name: string): LoginRemedies {
  const logs = `Check what the guest prints: ${ownCommand(`logs ${name}`)}`;
  const silent = `The guest is still booting, hangs, or does not have this address. ${logs}`;
  const noServer = `The guest is still booting, or its sshd has failed. ${logs}`;
  return {
    pinnedBy: `its hypervisor ${hypervisor}`,
    wrongKey:
      "Look for another machine that uses this address. " +
      `If the guest's key was replaced, restart microvm@${name}.`,
    refused:
      "Add a key that the guest knows to the SSH agent or to ssh.identityFiles. If that " +
      "key is lost, put your new key into ssh.operatorKeys, and run: " +
      ownCommand("authorize-keys"),
    network: { name: logs, refused: noServer, route: silent, timeout: silent },
    notSsh: noServer,
    broken: logs,
  };
}
