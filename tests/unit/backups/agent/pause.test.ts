/** The pause, with plain files in place of control groups. */
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DisturbedMoment } from "../../../../src/backups/agent/moment/job";
import { choosePauseLimit, whileFrozen } from "../../../../src/backups/agent/moment/pause";
import { listWriters, requireLocalWriters } from "../../../../src/backups/agent/writers";
import { clusterWith, pod } from "../../clients/apps/objects";
import { useIdleWatchdogs } from "./withoutSystemd";

useIdleWatchdogs();
const top = mkdtempSync(join(tmpdir(), "pulumi-microvm-pause-"));
afterAll(() => rmSync(top, { recursive: true }));

const DB = { id: "5f1c", pod: "db-0", isRunning: true, probeSeconds: Infinity };

/** `events`: undefined for a file that cannot be read. */
function makeGroup(events: string | undefined) {
  const root = mkdtempSync(join(top, "cgroup-"));
  const group = join(root, "kubepods.slice", "pod1", `cri-containerd-${DB.id}.scope`);
  mkdirSync(group, { recursive: true });
  if (events !== undefined) writeFileSync(join(group, "cgroup.events"), events);
  const options = { root, signal: new AbortController().signal, onThaw: jest.fn() };
  const readSwitch = () => readFileSync(join(group, "cgroup.freeze"), "utf8");
  return { group, options, readSwitch, work: jest.fn(() => Promise.resolve(readSwitch())) };
}

test("the work runs while the group is frozen. An ended container needs none", async () => {
  const { options, readSwitch, work } = makeGroup("frozen 1\n");
  const ended = { ...DB, id: "ended", isRunning: false };
  expect(await whileFrozen([DB, ended], options, work)).toBe("1");
  expect(readSwitch()).toBe("0");
});

test("GUARD: a running container without a group is not paused", async () => {
  const { options, work } = makeGroup("frozen 1\n");
  const paused = whileFrozen([DB, { ...DB, id: "other", pod: "job" }], options, work);
  await expect(paused).rejects.toBeInstanceOf(DisturbedMoment);
  await expect(paused).rejects.toThrow("a running container of job has no control group");
  expect(work).not.toHaveBeenCalled();
});

test("GUARD: a group that cannot be read is not frozen, and is thawed", async () => {
  const { options, readSwitch, work } = makeGroup(undefined);
  await expect(whileFrozen([DB], options, work)).rejects.toMatchObject({ fault: "writer" });
  expect(work).not.toHaveBeenCalled();
  expect(readSwitch()).toBe("0");
});

test("GUARD: the work does not start before the group is frozen", async () => {
  const { options, readSwitch, work } = makeGroup("frozen 0\n");
  const paused = whileFrozen([{ ...DB, probeSeconds: 0.05 }], options, work);
  await expect(paused).rejects.toMatchObject({ fault: "pause" });
  expect(work).not.toHaveBeenCalled();
  expect(readSwitch()).toBe("0");
});

test("a container that ends during the pause writes nothing", async () => {
  const { group, options } = makeGroup("frozen 1\n");
  const work = () => rm(group, { recursive: true });
  await expect(whileFrozen([DB], options, work)).resolves.toBeUndefined();
});

test("the limit of the work names the liveness probe", async () => {
  const { options } = makeGroup("frozen 1\n");
  const work = (limit: AbortSignal) => once(limit, "abort").then(() => String(limit.reason));
  expect(await whileFrozen([{ ...DB, probeSeconds: 0.05 }], options, work)).toContain(
    "the liveness probe of db-0",
  );
});

function writer(claimName: string, nodeName: string, livenessProbe?: object) {
  const container = {
    name: "app",
    containerID: `containerd://${claimName}`,
    state: { running: {} },
  };
  const spec = {
    nodeName,
    volumes: [{ name: "data", persistentVolumeClaim: { claimName } }],
    containers: [{ name: "app", volumeMounts: [{ name: "data" }], livenessProbe }],
  };
  return pod(claimName, { phase: "Running", containerStatuses: [container] }, spec);
}
const workerWith = (...pods: object[]) => ({
  node: "kw1",
  objects: clusterWith({ "/api/v1/namespaces/shop/pods": pods }).objects,
});
const claim = (name: string) => ({ namespace: "shop", name });

test.each([
  [undefined, 20, 21],
  [{}, 20, 21],
  [{ periodSeconds: 60 }, 20, 21],
  [{ periodSeconds: 2, timeoutSeconds: 2 }, 5, 6],
  [{ periodSeconds: 60, failureThreshold: 1 }, 0.75, 1],
])("the probe %j allows a pause of %d s", async (probe, seconds, watchdogSeconds) => {
  const strict = { failureThreshold: 1 };
  const worker = workerWith(
    writer("a", "kw1"),
    writer("b", "kw1", probe),
    writer("c", "kw1", strict),
  );
  const containers = await listWriters(worker, [claim("a"), claim("b")]);
  expect(containers.map(({ id }) => id)).toEqual(["a", "b"]);
  expect(choosePauseLimit(containers)).toMatchObject({ seconds, watchdogSeconds });
});

test("a writer on another worker cannot be paused", async () => {
  const worker = workerWith(writer("a", "kw1"), writer("b", "kw2"));
  await requireLocalWriters(worker, claim("a"));
  await expect(requireLocalWriters(worker, claim("b"))).rejects.toThrow("on kw1 and on kw2");
});
