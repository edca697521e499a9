/** The agent backs up whole namespaces: with the real restic, and a cluster in memory. */
import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { CHECK_RESULT_API } from "../../../src/backups/clients/check";
import { readSnapshotTags } from "../../../src/backups/rules/receipts";
import { KubeRestClient } from "../../../src/clients/kube/objectClient";
import { MOVED_FROM } from "../../../src/backups/contract/pvcBackups";
import { backUpWorkerPvcs } from "../../../src/backups/agent/backup";
import { withWorkerLock } from "../../../src/backups/agent/lock";
import { runWhatIsDue } from "../../../src/backups/agent/tick";
import type { Worker } from "../../../src/backups/agent/worker";
import { waitFor } from "../../../dev/support/progress";
import { PODS, VOLUMES, clusterWith, onNodes } from "../../unit/clients/apps/objects";
import { CLAIMS, SETTINGS } from "../../unit/backups/rules/bucket";
import { useIdleWatchdogs } from "../../unit/backups/agent/withoutSystemd";
import { sh, useAgentBench } from "./bench";

const makeBench = useAgentBench();
useIdleWatchdogs();

const RUN = { key: "key", time: "2027-01-09T02:00:00.000Z" };
const creationTimestamp = "2020-01-01T00:00:00Z";

/** `claims`: the worker of each NAMESPACE/NAME. Each PVC has the file `n`. */
function makeSite(claims: Record<string, string>) {
  const bench = makeBench("true");
  const nodes = ["kw1", "kw2"].map((name) => ({
    metadata: { name, labels: { "kubernetes.io/hostname": name } },
    status: { conditions: [{ type: "Ready", status: "True" }] },
  }));
  const { api } = clusterWith({ "/api/v1/nodes": nodes, [PODS]: [] });
  const all = Object.entries(claims).map(([title, node]) => {
    const [namespace = "", name = ""] = title.split("/");
    const volumeName = `pvc-${randomUUID()}`;
    const path = join(bench.disk, volumeName);
    sh(`mkdir ${path}; echo 0 >${path}/n; ln -s ${path} ${name}`, bench.volume);
    const claim = { metadata: { namespace, name, creationTimestamp }, spec: { volumeName } };
    api.set(`/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`, claim);
    api.set(`/api/v1/namespaces/${namespace}/pods`, { items: [] });
    const annotations = { [MOVED_FROM]: `former/${name}` };
    const volume = {
      metadata: { name: volumeName, creationTimestamp, annotations },
      spec: { local: { path }, claimRef: { namespace, name }, ...onNodes(node) },
    };
    return { claim, volume };
  });
  api.set(CLAIMS, { items: all.map(({ claim }) => claim) });
  api.set(VOLUMES, { items: all.map(({ volume }) => volume) });

  const cancel = new AbortController();
  const { restic, runDirectory } = bench.worker;
  const worker: Worker = {
    node: "kw1",
    objects: new KubeRestClient(api, { deadline: Infinity, signal: cancel.signal }),
    // The daily check is never due.
    settings: { ...SETTINGS, checkSchedule: "0 0 30 2 *" },
    pingUrl: undefined,
    restic,
    diskDirectory: join(bench.own, "agent"),
    runDirectory,
    signal: cancel.signal,
    status: () => undefined,
  };
  const run = (script: string) => sh(script, bench.volume);

  /** Each script runs just before restic's next pass over the PVC that it names. */
  function backUp(steps: [claim: string, script: string][] = [], more: Partial<Worker> = {}) {
    const status = (text: string) => {
      if (text === `backing up ${steps[0]?.[0] ?? "none"}`) run(steps.shift()?.[1] ?? "");
    };
    return backUpWorkerPvcs({ ...worker, status, ...more }, RUN, () => true);
  }

  async function listReceipts() {
    const listed = await restic.listSnapshots();
    return listed.filter(({ paths }) => paths[0]?.startsWith("/receipt")).map(readSnapshotTags);
  }

  async function readBackup(name: string): Promise<string> {
    const words = ["dump", "latest", `--path=/data/${name}`, `/data/${name}/n`];
    return (await restic.require(words)).trim();
  }

  return { ...bench, api, all, cancel, worker, run, backUp, listReceipts, readBackup };
}

test.concurrent("a namespace has one run on all workers, and one moment on each", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1", "shop/c": "kw2", "blog/d": "kw1" });
  await site.backUp();
  await site.backUp([], { node: "kw2" });
  const [d, a, b, c] = await site.listReceipts();
  const ofRun = { run: a?.["run"], runTime: RUN.time, runPvcs: "3", result: "complete" };
  expect(a?.["run"]).toMatch(/^[0-9a-f]{8}$/);
  expect(Date.parse(a?.["moment"] ?? "")).not.toBeNaN();
  const ofPause = { attempt: a?.["attempt"], moment: a?.["moment"], node: "kw1" };
  expect([a, b, c, d]).toMatchObject([
    { ...ofRun, ...ofPause, from: "former/a" },
    { ...ofRun, ...ofPause, from: "former/b" },
    { ...ofRun, node: "kw2" },
    { runPvcs: "1" },
  ]);
  expect(c?.["attempt"]).not.toBe(a?.["attempt"]);
  expect(d?.["run"]).not.toBe(a?.["run"]);
});

test.concurrent("after known damage, a backup is complete only if it can be read", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1" });
  site.run("head -c 200000 /dev/urandom >a/picture; echo b >b/n");
  await site.backUp();
  sh("rm -f $(find repository/data -type f -size +150k)", site.own);
  const faults = [{ kind: "damaged", repository: "claims", cause: "a pack does not exist" }];
  const result = { time: RUN.time, faults, isUrlCalled: false, isCallConfirmed: false };
  site.api.set(CHECK_RESULT_API, { data: { result: JSON.stringify({ ...result, nextShare: 1 }) } });
  const complete = { result: "complete" };
  expect(await site.backUp()).toMatchObject([{ result: "incomplete", fault: "damaged" }, complete]);

  // The repair of the manual.
  await site.worker.restic.require(["repair", "index"]);
  expect(await site.backUp()).toMatchObject([complete, complete]);
  expect(await site.readBackup("a")).toBe("0");
});

test.concurrent("a PVC that changes only while a later one is read has that moment", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1" });
  const [a, b] = await site.backUp([["shop/b", "echo 1 >a/n"]]);
  expect(await site.readBackup("a")).toBe("1");
  // The quiet one needs no pause.
  expect([a?.pauseMs !== undefined, b?.pauseMs !== undefined]).toEqual([true, false]);
  expect(await site.listReceipts()).toMatchObject([
    { read: "moment", result: "complete" },
    { read: "live", result: "complete" },
  ]);
});

test.concurrent("a PVC that changes only just before the pause has that moment", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1" });
  let looks = 0;
  site.api.before = ({ path }) => {
    // The second look at the pods is that of the pause.
    if (path.includes("shop/pods") && ++looks === 2) site.run("echo 2 | tee a/n >b/n");
  };
  await site.backUp([["shop/b", "echo 1 >b/n"]]);
  expect([await site.readBackup("a"), await site.readBackup("b")]).toEqual(["2", "2"]);
  const [a, b] = await site.listReceipts();
  expect([a, b]).toMatchObject([
    { result: "complete" },
    { result: "complete", moment: a?.["moment"] },
  ]);
});

test.concurrent("a PVC that fails costs no other, and the timer repeats both", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1", "blog/c": "kw1" });
  site.run("mv $(readlink a) away");
  await runWhatIsDue(site.worker);
  site.run(`mv away $(readlink a); rm ${site.own}/last-look`);
  await runWhatIsDue(site.worker);
  const receipts = await site.listReceipts();
  expect(receipts.map(({ from, result }) => `${from} ${result}`)).toEqual([
    "former/c complete",
    "former/a failed",
    "former/b complete",
    "former/a complete",
    "former/b complete",
  ]);
  expect(receipts[3]?.["run"]).toBe(receipts[1]?.["run"]);
});

test.concurrent("GUARD: a volume gets no snapshot after a restore has replaced it", async () => {
  const site = makeSite({ "shop/a": "kw1", "shop/b": "kw1" });
  const status = (text: string) => {
    if (text !== "backing up shop/b") return;
    site.run("echo 1 >a/n");
    Object.assign(site.all[0]?.claim.spec ?? {}, { volumeName: "restored" });
  };
  expect(await site.backUp([], { status })).toMatchObject([
    { claim: "shop/b", result: "complete" },
  ]);
  const paths = (await site.worker.restic.listSnapshots()).flatMap((one) => one.paths);
  expect(paths).toEqual(["/data/a", "/data/b", "/receipt:b"]);
});

test.concurrent("a namespace that has got the agent killed comes last", async () => {
  const site = makeSite({ "first/a": "kw1", "second/b": "kw1" });
  const diskDirectory = join(site.own, "killed");
  await site.backUp([["first/a", `cp -a ${site.worker.diskDirectory} ${diskDirectory}`]]);
  const order = async () => (await site.backUp([], { diskDirectory })).map(({ claim }) => claim);
  expect(await order()).toEqual(["second/b", "first/a"]);
  expect(await order()).toEqual(["first/a", "second/b"]);
});

test.concurrent(
  "the timer removes a view that no backup uses, also without its volume",
  async () => {
    const site = makeSite({ "shop/a": "kw1" });
    await site.backUp();
    for (const list of [CLAIMS, VOLUMES]) site.api.set(list, { items: [] });
    sh("rm -r pvc-*; mkdir -p .view-of-pvc-left/tree .view-of-pvc-used/tree", site.disk);
    await withWorkerLock(site.worker, "pvc-used", () => runWhatIsDue(site.worker));
    expect(fs.readdirSync(site.disk)).toEqual([".view-of-pvc-used", "volume"]);
  },
);

describe("behind the lock of a pruning", () => {
  /** `key passwd` locks out all backups, and then waits for the new password. */
  async function lockBucket({ own, worker }: ReturnType<typeof makeSite>) {
    sh("mkfifo password", own);
    const { child } = worker.restic.start(["key", "passwd", `--new-password-file=${own}/password`]);
    await waitFor("the lock", 120, async () => {
      const locks = await worker.restic.require(["list", "locks", "--no-lock"]);
      return locks === "" ? "there is none" : undefined;
    });
    return () => child.kill("SIGKILL");
  }

  test.concurrent("a backup names it, and goes on when it is dead", async () => {
    const site = makeSite({ "shop/a": "kw1" });
    const kill = await lockBucket(site);
    const waits: string[] = [];
    const status = (text: string) => text.includes("lock") && waits.push(text) === 2 && kill();
    expect(await site.backUp([], { status }).finally(kill)).toMatchObject([{ result: "complete" }]);
    expect(waits[0]).toMatch(/^shop\/a waits for a lock: the bucket is locked exclusively by PID/);
  });

  test.concurrent("a cancelled backup does not wait", async () => {
    const site = makeSite({ "shop/a": "kw1" });
    const kill = await lockBucket(site);
    const status = (text: string) => text.includes("lock") && site.cancel.abort();
    await expect(site.backUp([], { status }).finally(kill)).rejects.toThrow("aborted");
  });
});
