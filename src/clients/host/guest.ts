/** Checks through the hypervisor whether a guest responds and has the pinned key. */
import type { Duplex } from "node:stream";
import { ProviderError, hasReason, isUnanswered, errorText } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";
import { attemptSshLogin } from "../ssh/handshake";
import { sshFingerprint, sshKeyBlob } from "../ssh/hostKey";
import { sshFailureCause, wrongKeyIn } from "../ssh/loginErrors";
import { NO_KEYS } from "../ssh/userConfig";
import type { HostClient } from "./host";
import type { Call } from "./operation";
import { printable } from "../../base/printable";
import { PollAgain, Wait, poll, within } from "../../base/wait";
import type { RetryAttempt } from "../../base/wait";

export interface GuestAddress {
  name: string;
  address: string;
}

export interface GuestWithHostKey extends GuestAddress {
  hostKey: string;
}

/** A guest that runs answers in this time. */
export const ANSWER_SECONDS = 60;
/** The key exchange can be slow on an emulated or busy processor. */
const HANDSHAKE_TIMEOUT_MS = 20_000;
/** It grows, because a control master keeps some memory for each tunnel that has failed. */
const pauseMs = ({ waitedMs }: RetryAttempt): number => 300 + waitedMs() / 50;
/** A guest that is down drops packets. */
const PORT_SECONDS = 15;
/** sshd refuses a stream before it tries to connect. The guest may be down. */
const REFUSAL_SECONDS = 1;

/** Another machine answered, or the hypervisor forbids streams to guests. */
const ENDS_WAIT: readonly ErrorReason[] = ["host-key", "checks"];

/**
 * Throws if the hypervisor's sshd forbids streams to the guest, because then no start can be
 * confirmed. Contacts the guest only if sshd forbids a stream to itself: PermitOpen may allow only
 * guests.
 */
export async function requireSshForwarding(
  host: HostClient,
  call: Call,
  guest: GuestAddress,
): Promise<void> {
  try {
    await isGuestPortOpen(host, call, { name: host.name, address: "127.0.0.1" }, 22);
  } catch {
    await isGuestPortOpen(host, call, guest, 22, REFUSAL_SECONDS);
  }
}

export async function isGuestPortOpen(
  host: HostClient,
  call: Call,
  { address }: GuestAddress,
  port: number,
  seconds = PORT_SECONDS,
): Promise<boolean> {
  try {
    (await host.stream(within(call, seconds), address, port)).destroy();
    return true;
  } catch (error) {
    if (call.signal.aborted || !isUnanswered(error)) throw error;
    return false;
  }
}

/** For the error of a wait that is the last part of a longer one. */
export interface GuestWaitContext {
  /** When the guest's time began, in milliseconds since the epoch. */
  since: number;
  remedy?: string;
}

/** Waits until the guest's sshd proves that it holds the pinned key. Does not log in. */
export async function awaitGuestSsh(
  host: HostClient,
  call: Call,
  guest: GuestWithHostKey,
  { since, remedy }: GuestWaitContext = { since: Date.now() },
): Promise<void> {
  let cause = "";
  await poll({ name: guest.name, signal: call.signal, pauseMs }, () =>
    shakeHands(host, call, guest).catch((error: unknown) => {
      if (hasReason(error, ...ENDS_WAIT)) throw error;
      const isLast = Date.now() >= call.deadline;
      // The attempt that the deadline interrupts has a less useful cause than the previous one.
      if (!isLast || cause === "") cause = printable(errorText(error));
      const seconds = Math.round((Date.now() - since) / 1000);
      const silent = new ProviderError(
        "guest",
        `${guest.name} (${guest.address}) runs, but its SSH server did not answer ` +
          `in ${seconds} s: ${cause}`,
        remedy,
      );
      if (isLast && !call.signal.aborted) throw silent;
      return new PollAgain(silent, () =>
        call.status(`waiting until it has booted and its SSH server answers, ${seconds} s`),
      );
    }),
  );
}

async function shakeHands(host: HostClient, call: Call, guest: GuestWithHostKey): Promise<void> {
  const deadline = Math.min(call.deadline, Date.now() + HANDSHAKE_TIMEOUT_MS);
  const wait = new Wait(guest.name, { deadline, signal: call.signal });
  const { address, hostKey } = guest;
  const open = (): Promise<Duplex> => host.stream({ ...call, deadline }, address, 22);
  const route = { address, port: 22, user: "root", keys: NO_KEYS, notes: [] };
  const server = { hostKey, route, open, timeoutMs: HANDSHAKE_TIMEOUT_MS };
  const { client, progress, isProved } = await attemptSshLogin(server, [], wait);
  client?.end();
  const shown = wrongKeyIn(progress, hostKey);
  if (shown !== undefined) throw wrongKey(guest, shown);
  if (client === undefined && !isProved) throw new Error(sshFailureCause(progress));
}

function wrongKey(guest: GuestWithHostKey, shown: string): ProviderError {
  return new ProviderError(
    "host-key",
    `${guest.name} (${guest.address}): the host at this address has the key ` +
      `${shown}, not the guest's key ${sshFingerprint(sshKeyBlob(guest.hostKey))}`,
    "Look for another machine that uses this address.",
  );
}
