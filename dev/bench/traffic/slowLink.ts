/** Makes the link between the operator's machine and the lab's hosts as slow as a VPN. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { OPERATOR_ADDRESS, inOperator } from "../../lab/machines/network";
import { checkout } from "../../lab/paths";

export const ROUND_TRIP_MS = 100;

export async function withSlowLink<T>(lossPercent: number, work: () => Promise<T>): Promise<T> {
  const script = join(checkout, "dev", "bench", "traffic", "delay.py");
  const [address = ""] = OPERATOR_ADDRESS.split("/");
  const command = ["python3", script, address, String(ROUND_TRIP_MS), String(lossPercent)];
  const [program = "", ...args] = inOperator(command);
  const relay = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(relay, "close");
  await Promise.race([once(relay.stdout, "data"), ended]);
  if (relay.exitCode !== null) throw new Error("the slow link has not started");
  try {
    return await work();
  } finally {
    relay.stdin.end();
    await ended;
  }
}
