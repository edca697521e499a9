/** The progress of `apply` on a terminal. */
import { appendFileSync, writeFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { runPulumiUp } from "../../../../../src/commands/pulumi/engine";
import { problemsOfUp } from "../../../../../src/commands/plan/build";
import { draw } from "../../../../../src/commands/terminal/display";
import { followProgress } from "../../../../../src/commands/plan/progress/follow";
import { PreviewProgress } from "../../../../../src/commands/plan/progress/planning";
import { ProgressTracker } from "../../../../../src/commands/plan/progress/tracker";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import type { Finished } from "../../../../../src/base/process";
import { END, componentStep, logOf, plain, planOf, refresh, said, step, urnOf } from "../eventLog";
import { place, useStandIns } from "../../../cli/standIns";

useStandIns();
afterEach(() => jest.useRealTimers());

const KW1 = urnOf("MicroVm", "kw1");
const begun = (name: string): object => step("MicroVm", name, { op: "create" });
const status = (message: string): object => ({
  diagnosticEvent: { urn: KW1, message, severity: "info", ephemeral: true },
});

function screenOf(columns = 80, rows = 24) {
  const frames: string[] = [];
  return { columns, rows, frames, write: (text: string) => frames.push(text) };
}

test("many resources take a few lines, and leave none", () => {
  const tracker = new ProgressTracker(String, { planned: [] });
  const vms = Array.from({ length: 30 }, (_, index) => begun(`kw${index}`));
  const idle = [componentStep("a", { op: "create" }), step("Volume", "a", { op: "same" })];
  const last = [refresh("Volume", "a", {}), refresh("MicroVm", "kw0", { op: "create" })];
  expect(tracker.read(logOf(...idle, ...vms, status("one"), status("two"), ...last))).toEqual([]);
  expect(tracker.headline(3)).toBe("up: step 2 of 30, 3 s");
  expect(tracker.activities()).toEqual([
    "  VM kw1: two",
    ...[2, 3, 4, 5].map((index) => `  VM kw${index}: creating`),
    "  and 24 more",
  ]);
});

const ended = (type: string, name: string, op = "create"): object => refresh(type, name, { op });
const PLANNED = [urnOf("Hypervisor", "hv1"), KW1, urnOf("MicroVm", "kw2")];

test("the steps are those of the plan, without what stays the same after all", () => {
  const planned = [...PLANNED, "urn:pulumi:prod::site::pulumi:providers:microvm::prod"];
  const tracker = new ProgressTracker(String, { planned });
  const after = (...events: object[]): string => {
    tracker.read(logOf(...events));
    return tracker.headline(5);
  };
  expect(after(refresh("MicroVm", "kw1", {}))).toBe("up: step 1 of 3, 5 s");
  expect(tracker.activities()).toEqual(["  reading the site"]);
  expect(after(ended("Hypervisor", "hv1"), begun("kw1"))).toBe("up: step 2 of 3, 5 s");
  expect(after(step("MicroVm", "kw2", { op: "same" }))).toBe("up: step 2 of 2, 5 s");
  expect(after(ended("MicroVm", "kw1"))).toBe("up: recording the result, 5 s");
  expect(tracker.lastLine(6)).toBe("up: 2 of 2 steps done, 6 s");
});

test("a step that Ctrl-C interrupts has not failed", () => {
  const tracker = new ProgressTracker(String, { planned: [KW1] }, true);
  const message = "^C received; cancelling.";
  const events = logOf(
    begun("kw1"),
    { stdoutEvent: { message } },
    said("error", "kw1: cancelled", KW1),
    { resOpFailedEvent: { metadata: { op: "create", urn: KW1 } } },
    said("error", "update failed"),
  );
  expect(tracker.read(events)).toEqual([message, "interrupted MicroVm kw1: cancelled"]);
  expect(tracker.lastLine(1)).toBe("up: 0 of 1 step done, 1 s");
  expect(problemsOfUp({ events, notices: "", plan: "", stderr: "", exitCode: 1 })).toEqual([]);
});

test("destroy shows the warnings of a removal, and not those of its refresh", () => {
  const events = logOf(
    step("MicroVm", "kw1", { op: "refresh" }),
    said("warning", "kw1: its disk is full", KW1),
    step("MicroVm", "kw1", { op: "delete" }),
    said("warning", "kw1: it was killed", KW1),
  );
  const tracker = new ProgressTracker(String, { command: "destroy", planned: [KW1] });
  expect(tracker.read(events)).toEqual(["warning MicroVm kw1: it was killed"]);
});

test("an add-on has the name of its release", () => {
  const tracker = new ProgressTracker(String, { planned: [] });
  tracker.read(logOf(step("Seed", "rookCeph-rook-ceph", { op: "create" })));
  expect(tracker.activities()).toEqual(["  add-on rook-ceph: creating"]);
});

test("a log gets each finished step, and what a long one waits for", async () => {
  jest.useFakeTimers();
  const lines: string[] = [];
  const first = [ended("Hypervisor", "hv1"), begun("kw1"), status("booting, 1 s")];
  writeFileSync(place("log"), logOf(...first));
  const result = { code: 0, signal: null, stdout: "", stderr: "" };
  const finished = new Promise<Finished>((done) => setTimeout(() => done(result), 100_000));
  const follow = followProgress((text) => lines.push(text), "", { planned: PLANNED });
  const shown = follow(place("log"), finished);
  await jest.advanceTimersByTimeAsync(99_000);
  appendFileSync(place("log"), logOf(ended("MicroVm", "kw1")));
  await jest.advanceTimersByTimeAsync(1000);
  await shown;
  expect(lines).toEqual([
    "step 1 of 3: host hv1: checked",
    "up: step 2 of 3, 10 s\n  VM kw1: booting, 1 s",
    "up: step 2 of 3, 70 s\n  VM kw1: booting, 1 s",
    "step 2 of 3: VM kw1: created",
    "up: 2 of 3 steps done, 100 s",
  ]);
});

test("a preview says which of its three steps runs", () => {
  writeFileSync(place("log"), "");
  const progress = new PreviewProgress();
  void progress.follow(place("log"), new Promise(() => undefined));
  const after = (...events: object[]): string => {
    appendFileSync(place("log"), logOf(...events));
    return progress.line();
  };
  const urn = "urn:pulumi:prod::site::pulumi:pulumi:Stack::site-prod";
  expect(after(step("MicroVm", "kw1", { op: "refresh" }))).toBe(
    "plan: step 1 of 3: reading the hosts",
  );
  const started = { resourcePreEvent: { metadata: { op: "same", urn } } };
  expect(after(started, status("1 of 3 systems done; evaluated: kw1"))).toBe(
    "plan: step 2 of 3: evaluating the site, 1 of 3 systems done",
  );
  expect(after(begun("kw1"))).toBe("plan: step 3 of 3: comparing the site with the hosts");
});

test("each message stays once, wherever the log is cut", () => {
  const tracker = new ProgressTracker(String, { planned: [] });
  const log = logOf(
    begun("kw1"),
    said("debug", "noise"),
    said("warning", "two\nlines", KW1),
    said("warning", "two\nlines", KW1),
    { stdoutEvent: { message: "<{%reset%}>^C received\n" } },
    status("stays cordoned"),
    said("error", "no boot\njournal", KW1),
    { resOpFailedEvent: { metadata: { op: "create", urn: KW1 } } },
    said("error", "cannot save the state"),
  );
  expect(log.split("").flatMap((part) => tracker.read(part))).toEqual([
    "warning MicroVm kw1: two\nlines",
    "^C received",
    "error MicroVm kw1: no boot\n  last status: stays cordoned",
    "error: cannot save the state",
  ]);
  expect(tracker.lastLine(1)).toBe("up: 0 of 1 step done, 1 failed, 1 s");
});

test("a small terminal cuts only the lines that update, and no text controls it", () => {
  const screen = screenOf(8, 3);
  draw(screen, ["a long\u001b warning"], ["0123456789", "a\n\u001bb", "third"]);
  expect(screen.frames.join().replaceAll("\u001b", "^")).toBe(
    "\r^[Ja long  warning\n^[?7l012345…\na b^[?7h^[1A\r",
  );
});

test("the reason of a wait is visible at 80 columns, as long as all lines have room", () => {
  const wait =
    "  add-on rook-ceph-cluster: waiting, 255 s: until CephCluster rook-ceph/rook-ceph is Ready " +
    "with 1 OSD: it is Progressing: Configuring Ceph OSDs";
  const rowsOf = (live: string[]): string[] => {
    const write = jest.fn();
    draw({ columns: 80, rows: 24, write }, [], live);
    return stripVTControlCharacters(String(write.mock.lastCall)).replaceAll("\r", "").split("\n");
  };
  expect(rowsOf([wait])).toEqual([
    "  add-on rook-ceph-cluster: waiting, 255 s: until CephCluster",
    "    rook-ceph/rook-ceph is Ready with 1 OSD: it is Progressing: Configuring",
    "    Ceph OSDs",
  ]);
  expect(rowsOf([wait + wait]).slice(2)).toEqual([expect.stringMatching(/^.{78}…$/)]);
  expect(rowsOf(Array<string>(20).fill(wait))).toHaveLength(20);
});

test.each([
  ["whole", [END], false],
  ["without an end", [], true],
  ["with a gap", [{ ...END, sequence: 9 }], true],
])("a growing log, %s, loses no message and shows no secret", async (_, end, showsOutput) => {
  jest.useFakeTimers();
  const screen = screenOf();
  const first = [begun("kw1"), status("uses hunter22")];
  writeFileSync(place("log"), logOf(...first));
  const result = { code: 1, signal: null, stdout: "plain log", stderr: "panic hunter22" };
  const finished = new Promise<Finished>((done) => setTimeout(() => done(result), 1000));
  const shown = followProgress(screen, planOf({ a: { b: plain("hunter22") } }), { planned: [KW1] })(
    place("log"),
    finished,
  );
  await jest.advanceTimersByTimeAsync(900);
  expect(screen.frames.at(-1)).toContain("kw1: uses [secret]");
  const whole = logOf(...first, said("warning", "late hunter22"), ...end);
  appendFileSync(place("log"), whole.slice(logOf(...first).length));
  await jest.advanceTimersByTimeAsync(100);
  await shown;
  expect(screen.frames.join()).toMatch(/late \[secret][^]*panic \[secret]/);
  expect(screen.frames.join().includes("plain log")).toBe(showsOutput);
  expect(jest.getTimerCount()).toBe(0);
});

test.each([
  ["--continue-on-error", 1],
  ["--diff", 0],
])("an up with %s is followed %i times", async (option, count) => {
  const follow = jest.fn();
  await runPulumiUp({ directory: place(""), stack: undefined, args: [option] }, follow);
  expect(follow).toHaveBeenCalledTimes(count);
});

test.each([
  [true, true, "xterm", true],
  [false, true, "xterm", false],
  [true, false, "xterm", false],
  [true, true, "dumb", false],
])("terminals on stdout: %s, on stderr: %s, %s; lines update: %s", (out, error, term, updates) => {
  const { stdout, stderr, env } = process;
  const before = [stdout.isTTY, stderr.isTTY] as const;
  [stdout.isTTY, stderr.isTTY, env["TERM"]] = [out, error, term];
  const { screen } = makeStdioTerminal();
  [stdout.isTTY, stderr.isTTY] = before;
  expect(screen !== undefined).toBe(updates);
});
