/** The containers that outlive k0s: they end when the member leaves. */
import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { CAN_MOUNT, testIf } from "../machine";
import { installK0s } from "./fakeK0s";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";

const test = testIf(CAN_MOUNT);

const IDLE = "while :; do sleep 0.1; done";
const VOLUME = "data/kubelet/pods/volume";

let box: Sandbox;
let started: ChildProcess[];
beforeEach(() => {
  box = new Sandbox();
  started = [];
  installK0s(box, "worker");
  for (const one of ["kubepods/burstable", VOLUME])
    fs.mkdirSync(box.path(one), { recursive: true });
  spawnSync("mount", ["-t", "tmpfs", "none", box.path(VOLUME)]);
});
afterEach(() => {
  for (const one of started) one.kill("SIGKILL");
  spawnSync("umount", [box.path(VOLUME)]);
  box.remove();
});

function start(program: string, words: string[]): ChildProcess {
  const child = spawn(program, words, { stdio: "ignore" });
  started.push(child);
  return child;
}

/** A shim holds the containers of a pod. */
function shimOf(containerd: string): ChildProcess {
  const program = box.path("bin", "containerd-shim-runc-v2");
  fs.writeFileSync(program, `#!/bin/sh\n${IDLE}\n`, { mode: 0o755 });
  return start(program, ["-namespace", "k8s.io", "-id", "1", "-address", containerd]);
}

/** A process of a pod. Its cgroup is empty when it has ended. */
async function pod(): Promise<ChildProcess> {
  const events = box.path("kubepods", "cgroup.events");
  const ends = `trap 'echo populated 0 >${events}; exit 0' TERM`;
  const child = start("/bin/sh", ["-c", `${ends}; echo populated 1 >${events}; ${IDLE}`]);
  box.write("kubepods/burstable/cgroup.procs", `${child.pid}\n`);
  while (!fs.existsSync(events)) await new Promise((resolve) => setTimeout(resolve, 20));
  return child;
}

/** Asks the kernel: Node learns of an exit only after the synchronous runs of scripts. */
function isRunning({ pid }: ChildProcess): boolean {
  const file = `/proc/${pid}/stat`;
  // Z: it has ended, and Node has not read its exit code yet.
  return fs.existsSync(file) && !/\) Z /.test(fs.readFileSync(file, "utf8"));
}

const stop = (podSeconds: string): Ran =>
  box.run("k0s-stop", { reason: "it left the cluster", pod_seconds: podSeconds });
const setAside = (): Ran => box.run("k0s-set-aside", { reason: "it left the cluster", only: "" });

test("they end with their mounts, so that the state can be set aside later", async () => {
  const ours = [await pod(), shimOf(box.path("k0s-run", "containerd.sock"))];
  const ofDocker = shimOf("/run/containerd/containerd.sock");
  const ended = Promise.all(ours.map((one) => once(one, "exit")));
  expect(stop("20")).toMatchObject({ code: 0 });
  expect(await ended).toEqual([
    [0, null],
    [null, "SIGKILL"],
  ]);
  expect(setAside()).toMatchObject({ code: 0 });
  expect(isRunning(ofDocker)).toBe(true);
});

test("they keep running if k0s only stops, and their state stays where it is", async () => {
  const running = await pod();
  expect(stop("")).toMatchObject({ code: 0 });
  expect(setAside().output).toContain("containers of the old membership still run");
  expect(fs.existsSync(box.path(VOLUME))).toBe(true);
  expect(isRunning(running)).toBe(true);
});

describe("a pod with a volume of Ceph", () => {
  const CLAIM = "data/kubelet/pods/4a-7f/volumes/kubernetes.io~csi/claim/mount";
  afterEach(() => spawnSync("umount", [box.path(CLAIM)]));

  /** Its last write takes a moment, and requires the OSD. */
  async function writerIn(cgroup: string, osd: ChildProcess, device = "/dev/rbd0"): Promise<void> {
    for (const one of [CLAIM, cgroup]) fs.mkdirSync(box.path(one), { recursive: true });
    spawnSync("mount", ["-t", "tmpfs", device, box.path(CLAIM)]);
    const write = `sleep 0.5; grep -q ") [^Z]" /proc/${osd.pid}/stat && : >${box.path("last")}`;
    const procs = box.path(cgroup, "cgroup.procs");
    const writer = `trap '${write}; exit' TERM; echo $$ >${procs}; while [ -e ${procs} ]; do`;
    // The outer shell reads its exit code, as a shim does.
    start("/bin/sh", ["-c", '/bin/sh -c "$0"; exit', `${writer} sleep 0.1; done`]);
    while (!fs.existsSync(procs)) await new Promise((resolve) => setTimeout(resolve, 20));
  }

  test.each([
    ["the cluster ends", "pod4a-7f/1", { pod_seconds: "", cluster_ends: "1" }, true],
    ["the member leaves", "kubepods-pod4a_7f.slice/1", { pod_seconds: "20" }, false],
  ])("ends before the OSD if %s", async (_, cgroup, parameters, osdStays) => {
    const osd = await pod();
    await writerIn(`kubepods/${cgroup}`, osd);
    expect(box.run("k0s-stop", { reason: "r", ...parameters })).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path("last"))).toBe(true);
    expect(fs.readFileSync("/proc/self/mountinfo", "utf8")).not.toContain(box.path(CLAIM));
    expect(isRunning(osd)).toBe(osdStays);
  });

  test.each(["/dev/rbd0", "/dev/longhorn/a"])(
    "ends alone if the cluster stops: %s",
    async (device) => {
      const osd = await pod();
      await writerIn("kubepods/pod4a-7f/1", osd, device);
      expect(box.run("k0s-end-clients", { volumes: "files" })).toMatchObject({ code: 0 });
      expect(fs.existsSync(box.path("last"))).toBe(false);
      expect(box.run("k0s-end-clients", { volumes: "all" })).toMatchObject({ code: 0 });
      expect(fs.existsSync(box.path("last"))).toBe(true);
      expect(fs.readFileSync("/proc/self/mountinfo", "utf8")).not.toContain(box.path(CLAIM));
      expect(isRunning(osd)).toBe(true);
      expect(fs.existsSync(box.path("data/pulumi-microvm/stopped"))).toBe(false);
    },
  );

  test("ends before the OSD after a restore", async () => {
    const osd = await pod();
    await writerIn("kubepods/pod4a-7f/1", osd);
    expect(box.run("k0s-restore-end", { pod_seconds: "5" })).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path("last"))).toBe(true);
    expect(isRunning(osd)).toBe(false);
  });
});

describe("after a restore", () => {
  const parameters = { pod_seconds: "1" };
  const idle = (ignored: string): ChildProcess =>
    start("/bin/sh", ["-c", `trap '' ${ignored}; ${IDLE}`]);

  test.each(["k0s-restart", "k0s-restore-end"])("%s ends them without waiting", async (script) => {
    box.write("units/k0s.service", "");
    const pods = [idle("HUP"), idle("TERM")];
    const ended = Promise.all(pods.map((one) => once(one, "exit")));
    box.write("kubepods/burstable/cgroup.procs", pods.map(({ pid }) => `${pid}\n`).join(""));
    // The kubelet has started others meanwhile.
    box.write("kubepods/cgroup.events", "populated 1\n");
    expect(box.run(script, parameters)).toMatchObject({ code: 0 });
    expect(await ended).toEqual([
      [null, "SIGTERM"],
      [null, "SIGKILL"],
    ]);
  });
});
