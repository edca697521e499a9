/** `npm run lab` as a newcomer runs it, with and without containers, and then `down`. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { HOSTS, namespaceOf } from "../../../dev/lab/machines/network";
import { isRunning, startTimeOf } from "../../../dev/lab/machines/state";
import { labName, stateDirectory } from "../../../dev/lab/paths";
import { hasRealPods, useRealPods } from "../../../dev/lab/pods/choice";
import { ensurePodPrograms } from "../../../dev/lab/pods/programs";
import { unlessThrown } from "../../../src/contract/errors";
import { soakDescribe } from "../../selection";
import { kubectl } from "../cluster";
import { awaitBuilt, execute, lab, ok, on } from "../lab";

const NO_NAT = "NAT with nftables failed: Error: Operation not supported";
const RUNTIMES = "get nodes -o jsonpath={..containerRuntimeVersion}";
const GROUPS = HOSTS.map(namespaceOf);

/** Runs an action while nft of hv1 fails, as on a kernel without NAT. */
async function withoutNat<T>(action: () => Promise<T>): Promise<T> {
  const script = "#!/bin/sh\necho Error: Operation not supported; echo table ip check; exit 1";
  await on("hv1", `echo '${script}' >/root/nft && chmod +x /root/nft`);
  await on("hv1", "mount --bind /root/nft /usr/sbin/nft");
  try {
    return await action();
  } finally {
    await on("hv1", "umount /usr/sbin/nft && rm /root/nft");
  }
}

const readProc = (pid: string, file: string): string =>
  unlessThrown(() => readFileSync(join("/proc", pid, file), "utf8")) ?? "";

const isOfLab = (cgroup: string): boolean => GROUPS.some((name) => cgroup.includes(name));

const labCgroups = (): string[] =>
  ["", "systemd", "unified", "system.slice"]
    .map((parent) => join("/sys/fs/cgroup", parent))
    .flatMap((parent) => (existsSync(parent) ? readdirSync(parent).filter(isOfLab) : []));

/** In the namespaces of all processes. */
const labMounts = (): string[] =>
  readdirSync("/proc")
    .flatMap((pid) => readProc(pid, "mountinfo").split("\n"))
    .filter((line) => line.includes(`${stateDirectory}/`) || line.includes(`/${labName}-op `));

test("pods stay simulated if a host fails the check, which names the cause", async () => {
  const programs = await ensurePodPrograms();
  expect(await withoutNat(() => useRealPods(programs))).toBe(NO_NAT);
  expect(hasRealPods()).toBe(false);
});

soakDescribe("npm run lab", () => {
  awaitBuilt("k0s");
  awaitBuilt("flux");

  test("prints a curl that a real pod answers", async () => {
    const text = await ok(lab([]));
    expect(text).toContain("This is visit 1.");
    const [, curl = ""] = /^\$ npm run -s lab -- exec (curl .*)/m.exec(text) ?? [];
    expect(await execute("sh", "-c", curl)).toContain("This is visit 2.");
    expect(await kubectl("kc1", RUNTIMES)).toMatch(/^containerd:\S+ containerd:\S+$/);
  });

  test("leaves no process, cgroup or mount after down", async () => {
    const pids = readdirSync("/proc").filter((pid) => isOfLab(readProc(pid, "cgroup")));
    expect(pids.map((pid) => readProc(pid, "comm").trim())).toEqual(
      expect.arrayContaining(["kubelet", "containerd-shim", "pod", "gitea"]),
    );
    const processes = pids.map(Number).map((pid) => ({ pid, startTime: startTimeOf(pid) ?? "" }));
    expect(labCgroups()).not.toEqual([]);
    expect(labMounts()).not.toEqual([]);
    await ok(lab(["down"]));
    try {
      expect([processes.filter(isRunning), labCgroups(), labMounts()]).toEqual([[], [], []]);
    } finally {
      await ok(lab(["hosts-up"]));
    }
  });

  test("says in one line that it cannot run containers, and reaches Flux", async () => {
    const text = await withoutNat(() => ok(lab([])));
    expect(text.match(/^.*(containers|nftables|table ip|curl).*$/gm)).toEqual([
      expect.stringContaining(`pods are simulated: ${NO_NAT}`),
    ]);
    expect(text).toContain("Flux runs the cluster");
    expect(await kubectl("kc1", RUNTIMES)).toBe("kwok://lab kwok://lab");
  });
});
