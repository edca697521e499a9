/**
 * Measures the processor time of a test file: that of its worker, of the processes that the worker
 * has started, and of its lab's hosts with their guests. It needs Linux.
 */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { clearInterval, setInterval } from "node:timers";

const TICKS_PER_SECOND = 100;
const CGROUPS = existsSync("/sys/fs/cgroup/unified") ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";
/** A test can end a host, whose counter then starts again. */
const SAMPLE_MS = 2000;

/** Empty if the process or the cgroup has ended. */
function readIfPresent(path) {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** With the children that have ended, and those that still run. */
function secondsOfProcess(pid) {
  const fields = readIfPresent(`/proc/${pid}/stat`)
    .replace(/^.*\) /s, "")
    .split(" ");
  const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
  const children = readIfPresent(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return children.reduce((sum, child) => sum + secondsOfProcess(child), ticks / TICKS_PER_SECOND);
}

/** The cgroup of a host is LAB-hvN, in a scope if the machine has systemd: dev/lab/host/boot.sh. */
function listHostGroups(lab) {
  return [CGROUPS, `${CGROUPS}/system.slice`]
    .filter((parent) => lab !== undefined && existsSync(parent))
    .flatMap((parent) => readdirSync(parent).map((name) => `${parent}/${name}`))
    .filter((group) => group.includes(`/${lab}-hv`));
}

/** Returns the function that ends the measurement. `lab`: its name, if the file uses one. */
export function measureProcessorTime(lab) {
  const counters = new Map();
  let ofHosts = 0;
  const sample = () => {
    for (const group of listHostGroups(lab)) {
      const [, microseconds = 0] =
        /usage_usec (\d+)/.exec(readIfPresent(`${group}/cpu.stat`)) ?? [];
      const now = Number(microseconds) / 1e6;
      const before = counters.get(group) ?? 0;
      ofHosts += now >= before ? now - before : now;
      counters.set(group, now);
    }
    return { own: secondsOfProcess(process.pid), ofHosts };
  };
  const start = sample();
  const timer = lab && setInterval(sample, SAMPLE_MS).unref();
  return () => {
    clearInterval(timer);
    const end = sample();
    return { seconds: end.own - start.own, hostSeconds: end.ofHosts - start.ofHosts };
  };
}
