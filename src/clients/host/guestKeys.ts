/** The way into a guest that knows none of our keys: root on its hypervisor owns its /etc share. */
import type { HostClient } from "./host";
import type { Call } from "./operation";

/** The limit for keys that no activation replaces. It also covers the time zone of a guest. */
export const KEY_HOURS = 48;
const WRITE_SECONDS = 60;

/** Whether one of `own`, in base64, is among these lines of `ssh.operatorKeys`. */
export function hasOwnKey(operatorKeys: readonly string[], own: readonly string[]): boolean {
  return operatorKeys.some((line) => own.includes(line.split(" ")[1] ?? ""));
}

/** The parameters of guest-keys.sh. The comments of the keys are left out. */
export function guestKeyParams(operatorKeys: readonly string[], now: Date): Record<string, string> {
  const until = new Date(now.getTime() + KEY_HOURS * 3_600_000);
  return {
    keys: operatorKeys.map((line) => line.split(" ", 2).join(" ")).join(","),
    until: until.toISOString().replace(/\D/g, "").slice(0, "YYYYMMDDHHMM".length),
  };
}

/** Lets these keys log in to a guest for `KEY_HOURS`. `call.urn` must be the owning `MicroVm`. */
export async function authorizeKeysInGuest(
  host: HostClient,
  call: Call,
  { name, machineId }: { name: string; machineId: string },
  operatorKeys: readonly string[],
): Promise<void> {
  const parameters = { name, ...guestKeyParams(operatorKeys, new Date()) };
  await host.operate(call, { script: "guest-keys", machineId, parameters, seconds: WRITE_SECONDS });
}
