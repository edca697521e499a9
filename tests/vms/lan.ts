/** Clients outside the cluster that call the address of a Service while something happens. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { HOSTS, inOperator, namespaceOf } from "../../dev/lab/machines/network";
import { execute, lab, until } from "../lab/lab";

export const SERVICE_ADDRESS = "198.18.0.200";

const CLIENT = [process.execPath, join(__dirname, "lanClient.mjs"), SERVICE_ADDRESS, "8080"];

/** The first one keeps the MAC that it has learned. The second one depends on answers to ARP. */
const CLIENTS = {
  "a regular client": inOperator(CLIENT),
  "a new client": ["ip", "netns", "exec", ...HOSTS.slice(-1).map(namespaceOf), ...CLIENT, "forget"],
};

/** Five seconds of answers show that the Service works. */
const IN_A_ROW = 20;

interface Call {
  began: number;
  ended: number;
  isAnswered: boolean;
}

export interface Figures {
  client: string;
  calls: number;
  failed: number;
  /** The longest time between two answers. The calls are 0.25 s apart. */
  silentSeconds: number;
  /** From the start of the first failed call to the start of the last one. */
  failingSeconds: number;
}

/** curl's exit code for a time-out. */
const TIMED_OUT = 28;

/** The answer to one call from the LAN, or undefined if no connection comes about. */
export async function answerInLan(address: string, port = "8080"): Promise<string | undefined> {
  const curl = ["curl", "--silent", "--fail", "--noproxy", "*", "--connect-timeout", "15"];
  const { code, stdout } = await lab(["exec", ...curl, `http://${address}:${port}`]);
  if (code === TIMED_OUT) return undefined;
  if (code !== 0) throw new Error(`the call of ${address}:${port} ended with exit code ${code}`);
  return stdout.trim();
}

/** During `work`, the client in the LAN sends its packets for these networks to a router. */
export async function withRoutes(
  networks: readonly string[],
  router: string,
  work: () => Promise<void>,
): Promise<void> {
  for (const network of networks) await execute("ip", "route", "replace", network, "via", router);
  try {
    await work();
  } finally {
    for (const network of networks) await execute("ip", "route", "delete", network);
  }
}

function startClient([program = "", ...words]: string[]) {
  const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
  const closed = once(child, "close");
  let text = "";
  child.stdout.on("data", (chunk: Buffer) => (text += chunk.toString()));
  const calls = (): Call[] =>
    [...text.matchAll(/^(\d+) (\d+) (\d+)\n/gm)].map(([, began, ended, status]) => ({
      began: Number(began),
      ended: Number(ended),
      isAnswered: status === "200",
    }));
  return {
    calls,
    /** Waits until the latest calls, all begun after now, have got answers. */
    async answered(): Promise<void> {
      const from = Date.now();
      await until(`answers from ${SERVICE_ADDRESS}`, 900, () => {
        const latest = calls().slice(-IN_A_ROW);
        const good = latest.filter(({ began, isAnswered }) => isAnswered && began > from);
        return Promise.resolve(good.length === IN_A_ROW ? true : undefined);
      });
    },
    async stop(): Promise<void> {
      child.stdin.end();
      await closed;
    },
  };
}

function figuresOf(client: string, calls: Call[]): Figures {
  const answers = calls.filter(({ isAnswered }) => isAnswered).map(({ ended }) => ended);
  const gaps = answers.slice(1).map((time, index) => time - (answers[index] ?? time));
  const failures = calls.filter(({ isAnswered }) => !isAnswered).map(({ began }) => began);
  const failing = failures.length === 0 ? 0 : Math.max(...failures) - Math.min(...failures);
  return {
    client,
    calls: calls.length,
    failed: failures.length,
    silentSeconds: Math.max(...gaps) / 1000,
    failingSeconds: failing / 1000,
  };
}

/** Both clients must get answers before `work`, and again after it. Prints the figures. */
export async function callFromLan(
  during: string,
  work: () => Promise<unknown>,
): Promise<Figures[]> {
  const clients = Object.entries(CLIENTS).map(([name, words]) => ({ name, ...startClient(words) }));
  const answered = () => Promise.all(clients.map((one) => one.answered()));
  let from: number;
  try {
    await answered();
    from = Date.now();
    await work();
    await answered();
  } finally {
    await Promise.all(clients.map((one) => one.stop()));
  }
  return clients.map(({ name, calls }) => {
    // The last answers before the work are the start of a silence that begins at once.
    const counted = calls().filter(({ began }) => began > from - 1000);
    const figures = figuresOf(name, counted);
    const { failed, silentSeconds, failingSeconds } = figures;
    process.stderr.write(
      `${during}, ${name} in the LAN: ${failed} of ${counted.length} calls failed within ` +
        `${failingSeconds.toFixed(1)} s; at most ${silentSeconds.toFixed(1)} s without an answer\n`,
    );
    return figures;
  });
}
