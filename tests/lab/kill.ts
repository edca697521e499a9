/** Stops an engine run at a chosen step. Its processes are found by descent, not by name alone. */
import { execFileSync } from "node:child_process";
import { journalEnd, mutations } from "./journal";
import { STACK, ok, on, pulumi, startPulumi, until } from "./lab";
import type { Started } from "./lab";

/** Starts `pulumi up` in the background. */
export const startUp = (): Started => startPulumi("up", "--yes", "--skip-preview", STACK);

/** Processes below `root` whose command line contains `text`. */
export function processesBelow(root: number, text: string): number[] {
  const rows = execFileSync("ps", ["-eo", "pid=,ppid=,args="], { encoding: "utf8" })
    .split("\n")
    .map((row) => /^\s*(\d+)\s+(\d+)\s+(.*)$/.exec(row))
    .flatMap((row) =>
      row === null ? [] : [{ pid: Number(row[1]), parent: Number(row[2]), args: row[3] ?? "" }],
    );
  const below = new Set([root]);
  for (let size = 0; size !== below.size;) {
    size = below.size;
    for (const { pid, parent } of rows) if (below.has(parent)) below.add(pid);
  }
  return rows
    .filter(({ pid, args }) => below.has(pid) && args.includes(text))
    .map(({ pid }) => pid);
}

export const PROVIDER = "src/provider/main.js";
export const ENGINE = "pulumi up";

/** Sends a signal. False if the process has ended. */
export function send(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

/** Sends a signal to the matching processes below `running`. At least one must exist. */
export function signal(running: Started, text: string, name: NodeJS.Signals): number[] {
  const signalled = processesBelow(running.pid, text).filter((pid) => send(pid, name));
  expect(signalled.length).toBeGreaterThan(0);
  return signalled;
}

/**
 * Kills the provider and the engine of a run, as when the operator's machine fails. Each would end
 * by itself after the other, so both are found first.
 */
export async function killOperator(running: Started): Promise<void> {
  const [provider, engine] = [PROVIDER, ENGINE].map((text) => processesBelow(running.pid, text));
  expect(provider).not.toEqual([]);
  expect(engine).not.toEqual([]);
  const all = [...(provider ?? []), ...(engine ?? [])];
  for (const pid of all) send(pid, "SIGKILL");
  await gone(all);
}

/** Waits until all of them have ended. */
export async function gone(pids: readonly number[]): Promise<void> {
  await until("the processes end", 30, () =>
    Promise.resolve(pids.every((pid) => !send(pid, 0)) ? true : undefined),
  );
}

/** Ends a command of the lab that runs until it is told to end, and waits for it. */
export async function terminate(running: Started): Promise<void> {
  send(-running.pid, "SIGTERM");
  await running.ended;
}

/** Ends every SSH session of root on a host, including the session of this call. */
export async function cutLinks(host: string, before = "true"): Promise<void> {
  const cut = `systemd-run -q -E PATH sh -c '${before}; loginctl kill-user --signal=KILL root'`;
  await expect(on(host, `${cut}; sleep infinity`)).rejects.toThrow(/exit 255/);
}

/** A run that ends without reaching its gate is noticed at once. */
const REACH_SECONDS = 300;

/** A step number that no run reaches: the gate only counts. */
export const NEVER = 1_000_000;

/**
 * Stops a host at one of its mutations. Each mutation writes a line to the journal with `logger`. A
 * wrapper of `logger` waits there.
 */
export class Gate {
  constructor(readonly host: string) {}

  async install(): Promise<void> {
    await on(
      this.host,
      `cat > /usr/local/bin/logger <<'EOF'
#!/bin/sh
/usr/bin/logger "$@"
[ -e /run/gate/stop-at ] || exit 0
case "$*" in *"$(cat /run/gate/text)"*) ;; *) exit 0 ;; esac
printf '%s\\n' "$*" | head -n 1 >> /run/gate/passed
if [ "$(wc -l < /run/gate/passed)" -eq "$(cat /run/gate/stop-at)" ]; then
  touch /run/gate/reached
  while [ -e /run/gate/reached ]; do sleep 0.05; done
fi
EOF
chmod 0755 /usr/local/bin/logger; rm -rf /run/gate`,
    );
  }

  /** Stops at the nth mutation from now on whose line contains `text`. NEVER only counts. */
  async stopAt(step: number, text = ""): Promise<void> {
    await on(
      this.host,
      "rm -rf /run/gate; mkdir /run/gate; " +
        `echo '${text}' > /run/gate/text; echo ${step} > /run/gate/stop-at`,
    );
  }

  /** The lines of the mutations since `stopAt`. */
  async passed(): Promise<string[]> {
    const text = await on(this.host, "cat /run/gate/passed 2>/dev/null || true");
    return text === "" ? [] : text.split("\n");
  }

  /** Whether the host waits at the gate. False if the run ended before it reached the gate. */
  async reached(running: Started): Promise<boolean> {
    let ended = false;
    void running.ended.finally(() => (ended = true));
    // One login waits for some seconds.
    const wait = "timeout 3 sh -c 'until [ -e /run/gate/reached ]; do sleep 0.1; done'";
    return until("the gate", REACH_SECONDS, async () => {
      if ((await on(this.host, `${wait} && echo reached || true`)) !== "") return true;
      return ended ? false : undefined;
    });
  }

  async open(): Promise<void> {
    await on(this.host, "rm -rf /run/gate");
  }

  async remove(): Promise<void> {
    await on(this.host, "rm -rf /run/gate /usr/local/bin/logger");
  }
}

/** Kills the provider of a run while the host waits at the first mutation with `text`. */
export async function killAt(
  gate: Gate,
  text: string,
  verb: "up" | "destroy" = "up",
): Promise<void> {
  await gate.stopAt(1, text);
  const running = startPulumi(verb, "--yes", "--skip-preview", STACK);
  expect(await gate.reached(running)).toBe(true);
  await gone(signal(running, PROVIDER, "SIGKILL"));
  await gate.open();
  expect((await running.ended).code).not.toBe(0);
}

/** Kills the provider, and lets the next run converge. The journal contains the mutation once. */
export async function killedAt(
  gate: Gate,
  text: string,
  verb: "up" | "destroy" = "up",
): Promise<void> {
  const end = await journalEnd(gate.host);
  await killAt(gate, text, verb);
  await ok(pulumi(verb, "--yes", "--skip-preview", STACK));
  await expectOnce(gate.host, end, text);
}

/** The journal contains one mutation with `text` after the cursor `end`. */
export async function expectOnce(host: string, end: string, text: string): Promise<void> {
  const lines = await mutations(host, end);
  expect(lines.filter((line) => line.includes(text))).toHaveLength(1);
}
