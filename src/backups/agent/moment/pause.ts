/** Pauses the containers that write to a volume, with the freezer of their control groups. */
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf, runProgram } from "../../../base/process";
import { pause } from "../../../base/wait";
import { errorText, unlessThrown } from "../../../contract/errors";
import { DisturbedMoment, NotOneMoment } from "./job";

/** The watchdog ends each pause after this time. The agent itself gives up a little earlier. */
const LONGEST_SECONDS = 21;
const CGROUPS = "/sys/fs/cgroup";

export interface WritingContainer {
  id: string;
  /** For messages. */
  pod: string;
  /** As the kubelet has last reported. Any other container need not have a control group. */
  isRunning: boolean;
  /** After this time without an answer, its liveness probe can restart it. */
  probeSeconds: number;
}

export interface PauseOptions {
  signal: AbortSignal;
  /** Gets the length of the pause. */
  onThaw: (ms: number) => void;
  /** Where the control groups are mounted. */
  root?: string;
}

/**
 * Runs the work. If this process ends before it, or the work takes more than `seconds`, a unit of
 * its own runs the script of the shell. So that holds also if all of the agent's unit is killed.
 */
export async function withWatchdog<T>(
  { script, args, seconds = 0 }: { script: string; args: readonly string[]; seconds?: number },
  work: () => Promise<T>,
): Promise<T> {
  const unit = `pulumi-microvm-watchdog-${randomUUID()}`;
  const wait = `timeout ${seconds} tail --pid=${process.pid} --sleep-interval=0.2 -f /dev/null`;
  const options = [
    "--quiet",
    "--collect",
    "--service-type=exec",
    "--setenv=PATH",
    `--unit=${unit}`,
  ];
  await outputOf("systemd-run", [...options, "/bin/sh", "-c", `${wait}; ${script}`, "sh", ...args]);
  try {
    return await work();
  } finally {
    await runProgram("systemctl", ["stop", unit]);
  }
}

/** The kubelet's drivers name a group `ID` or `cri-containerd-ID.scope`, below `kubepods`. */
function findControlGroups(root: string, containers: readonly WritingContainer[]): string[] {
  const below = (directory: string): string[] =>
    (unlessThrown(() => readdirSync(directory, { withFileTypes: true })) ?? [])
      .filter((one) => one.isDirectory())
      .map(({ name }) => join(directory, name));
  const search = (group: string): string[] =>
    containers.some(({ id }) => group.includes(id)) ? [group] : below(group).flatMap(search);
  const groups = below(root)
    .filter((group) => group.includes("kubepods"))
    .flatMap(search);
  for (const { id, pod, isRunning } of containers) {
    if (!isRunning || groups.some((group) => group.includes(id))) continue;
    // It may have ended just now, and then the kubelet reports that soon.
    throw new DisturbedMoment("writer", `a running container of ${pod} has no control group`);
  }
  return groups;
}

/** Returns undefined if the group is gone. The kernel removes only one without processes. */
function useGroup<T>(group: string, use: () => T): T | undefined {
  try {
    return use();
  } catch (error) {
    if (!existsSync(group)) return undefined;
    throw new NotOneMoment("writer", `a container cannot be paused: ${errorText(error)}`);
  }
}

const isFrozen = (group: string): boolean =>
  useGroup(group, () => readFileSync(join(group, "cgroup.events"), "utf8").includes("frozen 1")) ??
  true;

/** The pause ends before a liveness probe can restart one of the containers. */
export function choosePauseLimit(containers: readonly WritingContainer[]) {
  const [strictest] = containers
    .filter(({ isRunning, probeSeconds }) => isRunning && probeSeconds < LONGEST_SECONDS)
    .sort((a, b) => a.probeSeconds - b.probeSeconds);
  const watchdogSeconds = strictest?.probeSeconds ?? LONGEST_SECONDS;
  const seconds = watchdogSeconds - Math.min(1, watchdogSeconds / 4);
  const why = strictest ? `, and the liveness probe of ${strictest.pod} allows no more` : "";
  const cause = `its pods would have been paused for over ${seconds} s${why}`;
  return { seconds, watchdogSeconds, cause };
}

/** Runs the work only if each container is frozen, and throws unless all still are afterwards. */
export async function whileFrozen<T>(
  containers: readonly WritingContainer[],
  { signal, onThaw, root = CGROUPS }: PauseOptions,
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const groups = findControlGroups(root, containers);
  const switchOf = (group: string): string => join(group, "cgroup.freeze");
  const { seconds, watchdogSeconds, cause } = choosePauseLimit(containers);
  const tooLong = new NotOneMoment("pause", cause);
  const script = 'for file; do echo 0 >"$file"; done';
  const args = groups.map(switchOf);
  return withWatchdog({ script, args, seconds: watchdogSeconds }, async () => {
    const began = Date.now();
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(tooLong), seconds * 1000);
    const limit = AbortSignal.any([signal, timeout.signal]);
    try {
      for (const group of groups) useGroup(group, () => writeFileSync(switchOf(group), "1"));
      while (!groups.every(isFrozen)) {
        limit.throwIfAborted();
        await pause(2);
      }
      const result = await work(limit);
      // The watchdog ends the pause if this process is stalled.
      if (!groups.every(isFrozen)) throw tooLong;
      return result;
    } finally {
      for (const file of args) unlessThrown(() => writeFileSync(file, "0"));
      clearTimeout(timer);
      onThaw(Date.now() - began);
    }
  });
}
