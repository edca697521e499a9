/** The containers that outlive k0s: they end when the member leaves. */
import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { checkout } from "../../dev/lab/paths";
import { CAN_MOUNT, testIf } from "../machine";
import { appears } from "./background";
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
  // A second write would empty the file while the first shim may be reading it.
  if (!fs.existsSync(program)) fs.writeFileSync(program, `#!/bin/sh\n${IDLE}\n`, { mode: 0o755 });
  return start(program, ["-namespace", "k8s.io", "-id", "1", "-address", containerd]);
}

/** Runs a shell in the cgroup of a container. `$procs` lists the processes of that cgroup. */
async function container(cgroup: string, setUp: string, work = IDLE): Promise<ChildProcess> {
  const directory = join("kubepods", cgroup);
  fs.mkdirSync(box.path(directory), { recursive: true });
  const enter = `cd ${box.root}; procs=${directory}/cgroup.procs; echo $$ >$procs`;
  const child = start("/bin/sh", ["-c", `${enter}\n${setUp}\n: >${directory}/ready\n${work}`]);
  await appears(box, join(directory, "ready"));
  return child;
}

/** A process of a pod. Its cgroup is empty when it has ended. */
function pod(): Promise<ChildProcess> {
  box.write("kubepods/cgroup.events", "populated 1\n");
  return container("burstable", "trap 'echo populated 0 >kubepods/cgroup.events; exit 0' TERM");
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
    const setUp = `trap '${write}; exit' TERM; echo $$ >${procs}; : >${box.path("writes")}`;
    const writer = `${setUp}; while [ -e ${procs} ]; do sleep 0.1; done`;
    // The outer shell reads its exit code, as a shim does.
    start("/bin/sh", ["-c", '/bin/sh -c "$0"; exit', writer]);
    await appears(box, "writes");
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

  test.each(["k0s-restart", "k0s-restore-end"])("%s ends them without waiting", async (script) => {
    box.write("units/k0s.service", "");
    const pods = [await container("pod4a/1", ""), await container("pod5b/1", "trap '' TERM")];
    const ended = Promise.all(pods.map((one) => once(one, "exit")));
    // The kubelet has started others meanwhile.
    box.write("kubepods/cgroup.events", "populated 1\n");
    expect(box.run(script, parameters)).toMatchObject({ code: 0 });
    expect(await ended).toEqual([
      [null, "SIGTERM"],
      [null, "SIGKILL"],
    ]);
  });
});

const read = (file: string): string => fs.readFileSync(box.path(file), "utf8");

describe("the signals", () => {
  test("leave a daemon its time if its pod shares the process namespace", () => {
    const scripts = [
      join(__dirname, "sharedProcessNamespace.sh"),
      join(checkout, "src/provider/scripts/guests/k0s-containers.sh"),
    ];
    const words = ["-pf", "--kill-child", "--mount-proc", "sh", ...scripts];
    // Less than the time limit of the pods.
    const { stdout } = spawnSync("unshare", words, { encoding: "utf8", timeout: 25_000 });
    expect(stdout).toBe("shared namespace: flushed\nown namespace:    flushed\n");
  });

  /** A sandbox whose program has another name than `pause`. */
  async function sandboxOf(uid: string): Promise<ChildProcess> {
    const sandbox = await container(`pod${uid}/sandbox`, "");
    const bundle = `k0s-run/containerd/io.containerd.runtime.v2.task/k8s.io/${uid}`;
    fs.mkdirSync(box.path(bundle), { recursive: true });
    const annotations = { "io.kubernetes.cri.container-type": "sandbox" };
    box.write(`${bundle}/config.json`, JSON.stringify({ annotations }));
    box.write(`${bundle}/init.pid`, String(sandbox.pid));
    return sandbox;
  }

  test.each(["k0s-end-containers", "k0s-restore-end"])(
    "of %s end each sandbox when the rest of its pod has ended",
    async (script) => {
      const sandboxes = [await sandboxOf("4a"), await sandboxOf("5b")];
      const states = sandboxes.map(({ pid }) => `/proc/${pid}/stat`).join(" ");
      await container("pod4a/1", `trap 'sleep 2; cut -d " " -f 3 ${states} >seen; exit' TERM`);
      await container("pod5b/1", "");
      // A script that waited for this limit would exceed that of the sandbox.
      expect(box.run(script, { pod_seconds: "300" })).toMatchObject({ code: 0 });
      expect(read("seen")).toMatch(/^[^Z]\nZ\n$/);
      await Promise.all(sandboxes.map((one) => once(one, "exit")));
    },
  );

  /** Like Ceph's daemons, it handles only the first SIGTERM. */
  async function wrappedDaemon(trap: string): Promise<void> {
    const flush = "trap - TERM; sleep 1; echo flushed >result; exit";
    box.write("daemon", `trap '${flush}' TERM; : >runs; while [ -e runs ]; do sleep 0.1; done`);
    await container("pod4a/1", `sh daemon & echo $! >>$procs; trap '${trap}' TERM`, "wait; wait");
    await appears(box, "runs");
  }

  test.each([
    ["passes the signal on", "sleep 0.5; kill $!"],
    ["passes nothing on", ":"],
  ])("reach a daemon once if its parent %s", async (_, trap) => {
    await wrappedDaemon(trap);
    expect(box.run("k0s-end-containers", { pod_seconds: "12" })).toMatchObject({ code: 0 });
    expect(read("result")).toBe("flushed\n");
  });
});

describe("the output of containers", () => {
  const IO = "k0s-run/containerd/io.containerd.grpc.v1.cri/containers/c1/io/1";
  const READER = "units/pulumi-microvm-pod-logs.service";

  beforeEach(() => {
    fs.mkdirSync(box.path(IO), { recursive: true });
    // No process has the last one open: its container has ended.
    spawnSync("mkfifo", ["c1-stdout", "c1-stderr", "c0-stdout"], { cwd: box.path(IO) });
    box.write("units/k0s.service", "");
    // The unit outlives the script, and is active until its command ends.
    box.stub(
      "systemd-run",
      `while [ "$1" != /bin/sh ]; do echo "$1" >>"$BOX/options"; shift; done
      PATH=$REAL_PATH
      : >"$BOX/${READER}"
      ("$@"; rm -f "$BOX/${READER}") >/dev/null 2>&1 3>&- 4>&- &`,
    );
  });

  /** Writes more than a pipe holds. As a shim does, it also keeps the pipes open for reading. */
  const chatty = (when: string): Promise<ChildProcess> =>
    container(
      "pod4a/1",
      `exec 1<>${IO}/c1-stdout 2<>${IO}/c1-stderr
      log() { printf %0300000d 1; printf %0300000d 2 >&2; : >logged; }
      trap 'log; exit' ${when}`,
    );

  test.each([
    ["k0s-stop", { reason: "r", pod_seconds: "10" }],
    ["k0s-end-containers", { pod_seconds: "10" }],
  ])("does not block their end in %s", async (script, parameters) => {
    await chatty("TERM");
    if (script !== "k0s-stop") fs.rmSync(box.path("units/k0s.service"));
    expect(box.run(script, parameters)).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path("logged"))).toBe(true);
  });

  test("is read between the steps of a stop, until they end or k0s starts", async () => {
    const storage = await chatty("USR1");
    for (const volumes of ["files", "all"]) {
      expect(box.run("k0s-end-clients", { volumes })).toMatchObject({ code: 0 });
    }
    expect(read("options").match(/(Conflicts|Before)=.*/g)).toEqual([
      "Conflicts=k0s.service",
      "Before=k0s.service",
    ]);
    storage.kill("SIGUSR1");
    await appears(box, "logged");
    while (fs.existsSync(box.path(READER))) await new Promise((resolve) => setTimeout(resolve, 20));
  });

  test("is left to a containerd that runs", async () => {
    await container("pod4a/1", "");
    expect(box.run("k0s-restore-end", { pod_seconds: "5" })).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path("options"))).toBe(false);
  });
});
