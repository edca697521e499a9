/** An app with two PVCs comes back whole, and its pod waits until then. */
import { statusConditions } from "../../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../../src/clients/kube/objectClient";
import { podsApiPath } from "../../../src/clients/kube/podPaths";
import {
  PV_API,
  pvcsApiPath,
  getPersistentVolume,
  getPvc,
  listPvcs,
} from "../../../src/clients/kube/volumes";
import { oweData } from "../../../src/pvcs/clients/owed/records";
import type { BackupAgents } from "../../../src/backups/observation/agent";
import { reattachVolumes } from "../../../src/pvcs/commands/reattach/reattach";
import { findErasableVolume } from "../../../src/pvcs/commands/erase/releasedVolume";
import { limits } from "../cluster";
import { NODE, claimSpec, soon } from "../storage";
import { cluster } from "./harness";
import { BackupNamespace, snapshotIds } from "./namespace";

const CLAIMS = ["db", "uploads"];

const readBoth = (space: BackupNamespace) =>
  Promise.all(CLAIMS.map(async (name) => (await space.read(name))["file"]));

/** It has the backups `monday` and `tuesday`, and has written `today` since. */
async function createApp(name: string) {
  const space = await BackupNamespace.create(name);
  for (const claim of CLAIMS) await space.addClaim(claim);
  for (const file of ["monday", "tuesday", "today"]) {
    for (const claim of CLAIMS) await space.write(claim, { file });
    if (file !== "today") await space.backUp();
  }
  await space.addRestartingApp(CLAIMS);
  await space.awaitAppOn(NODE);
  const listing = await space.run(`pvc restore ${name}`, 1);
  const [monday = ""] = snapshotIds(listing);
  return { space, monday };
}

/** Fails the restore of the second PVC, as a killed command would. */
function cutAtSecondFill({ agents }: BackupNamespace): BackupAgents {
  let fills = 0;
  return {
    ...agents,
    run: (request, ...rest) =>
      request.task === "restore" && ++fills === 2
        ? Promise.reject(new Error("cut"))
        : agents.run(request, ...rest),
  };
}

const awaitHeldPod = (space: BackupNamespace, name: string) =>
  soon(`${name} is held`, async () => {
    const pod = await cluster.objects.get(`${podsApiPath(space.name)}/${name}`);
    return (
      pod && statusConditions(pod).some(({ message }) => message.includes("waits for its data"))
    );
  });

export function testWholeApps() {
  test.concurrent("a namespace goes back to a run, also if each change is cut", async () => {
    const { space, monday } = await createApp("rolled-back");
    const former = await Promise.all(CLAIMS.map((name) => space.volumeOf(name)));
    const made = new Set<string>();
    const cutting: KubeRequestSender = {
      async request(call, request) {
        const answer = await cluster.api.request(call, request);
        const change = JSON.stringify(request);
        if (request.method === "GET" || made.has(change)) return answer;
        made.add(change);
        throw new Error("cut");
      },
    };
    const starts = new Map<string, unknown>();
    const words = ["pvc", "restore", "--yes", space.name, "--to", monday];
    let code = 1;
    let isPartial = false;
    while (code !== 0) {
      const isOwed = (await space.findings()).includes("wait for their data");
      if (!isOwed && starts.size === 2) break;
      const result = await cluster.run(
        isOwed && !isPartial ? words.slice(0, 4) : words,
        space.agents,
        cutting,
      );
      isPartial = result.text.includes("Repeat that command");
      ({ code } = result);
      if (code !== 0 && !isPartial) expect(result.text).toMatch(/cut\n$/);
      const pod = (await space.listPods()).find(({ name, node }) => name === "app-0" && node);
      if (pod && !starts.has(pod.uid)) starts.set(pod.uid, await readBoth(space));
    }
    const { uid } = await space.awaitAppOn(NODE);
    starts.set(uid, await readBoth(space));
    expect(made.size).toBeGreaterThan(15);
    expect([...starts.values()]).toEqual([
      ["today", "today"],
      ["monday", "monday"],
    ]);
    expect(former.map((volume) => cluster.storage.fileIn(volume))).toEqual(["today", "today"]);
    const claims = await listPvcs(cluster.objects);
    expect(claims.filter(({ metadata }) => metadata.namespace === space.name)).toHaveLength(2);
    expect(await space.findings()).toBe("");
  });

  test.concurrent("a time chooses the run, and one reattach undoes it", async () => {
    const { space } = await createApp("by-time");
    const [id = ""] = snapshotIds(await space.run("pvc list by-time/db"));
    const plan = await space.run(`pvc restore by-time/db --snapshot ${id}`, 2);
    expect(plan).toMatch(/uploads keeps its present data.\n.*pvc restore by-time\n/);
    expect(await space.run("pvc restore -y by-time --to 2020-01-01", 1)).toContain("no run at or");
    await space.run(["pvc", "restore", "-y", "by-time", "--to", new Date().toISOString()]);
    expect(await readBoth(space)).toEqual(["tuesday", "tuesday"]);

    await space.awaitAppOn(NODE);
    const dialog = { confirm: jest.fn(), status: () => undefined };
    const both = CLAIMS.map((name) => ({ name: `by-time/${name}` }));
    await reattachVolumes(cluster.api, limits(), both, dialog);
    expect(dialog.confirm).toHaveBeenCalledTimes(1);
    expect(await readBoth(space)).toEqual(["today", "today"]);
  });

  test.concurrent("after the loss of one PVC, both get the last run", async () => {
    const { space } = await createApp("half-lost");
    await space.lose("db");
    await space.run("pvc restore -y half-lost");
    expect(await readBoth(space)).toEqual(["tuesday", "tuesday"]);
  });

  test.concurrent("a share keeps its data, and half a plan is not continued", async () => {
    const { space } = await createApp("with-share");
    const share = { accessModes: ["ReadWriteOnce"], capacity: { storage: "1Mi" } };
    const hostPath = { path: cluster.storage.directoryOf("share") };
    await cluster.objects.create(PV_API, {
      metadata: { name: "share" },
      spec: { ...share, hostPath },
    });
    const spec = { ...claimSpec("1Mi", ""), volumeName: "share" };
    await space.add("v1", "PersistentVolumeClaim", "share", { spec });
    await space.volumeOf("share");
    await space.addApp("reader", ["share"]);
    await space.backUp();

    const [snapshot = ""] = snapshotIds(await space.run("pvc list with-share/db"));
    const work = { objects: cluster.objects, call: { ...limits(), status: () => undefined } };
    const half = { claim: space.claim("db"), source: { kind: "backup", snapshot }, together: 2 };
    await oweData(work, [half]);
    expect(await space.run("pvc restore -y with-share", 1)).toContain("Repeat that command");
    const text = await space.run([
      "pvc",
      "restore",
      "-y",
      space.name,
      "--to",
      new Date().toISOString(),
    ]);
    expect(text).toContain("share keeps its present data");
    expect(await readBoth(space)).toEqual(["today", "today"]);
  });

  test.concurrent("two lost PVCs do not get the backups of two runs", async () => {
    const { space } = await createApp("two-runs");
    const exclude = (value: string) =>
      cluster.storage.sh(`kubectl -n two-runs annotate --overwrite pvc db k8up.io/backup=${value}`);
    await exclude("false");
    await space.backUp();
    await exclude("true");
    for (const claim of CLAIMS) await space.lose(claim);
    expect(await space.restore("db two-runs/uploads", 1)).toContain("are of several runs");
  });

  test.concurrent("a killed restore is a fault until the owner gives it up", async () => {
    const { space, monday } = await createApp("given-up");
    const db = await space.volumeOf("db");
    const words = ["pvc", "restore", "-y", space.name, "--to", monday];
    expect((await cluster.run(words, cutAtSecondFill(space))).text).toMatch(/cut\n$/);
    // As Flux would.
    for (const claim of CLAIMS) await space.addUnboundClaim(claim);
    await awaitHeldPod(space, "app-0");
    expect(await space.backUp(1)).toContain("wait");
    await expect(findErasableVolume(cluster.objects, db)).rejects.toThrow("is needed while");

    const findings = await space.findings();
    expect(findings).toMatch(/given-up\/db for the backup [^]*pvc restore given-up\n/);
    await space.follow(findings, "pvc accept");
    await space.awaitAppOn(NODE);
    expect(await readBoth(space)).toEqual(["today", "today"]);
    expect(await space.findings()).toBe("");
  });

  test.concurrent("reattach undoes a killed restore, and leaves no interim PVC", async () => {
    const { space, monday } = await createApp("undone");
    const former = await Promise.all(CLAIMS.map((name) => space.volumeOf(name)));
    const words = ["pvc", "restore", "-y", space.name, "--to", monday];
    expect((await cluster.run(words, cutAtSecondFill(space))).text).toMatch(/cut\n$/);

    const dialog = { confirm: jest.fn(), status: () => undefined };
    const targets = former.map((name) => ({ name }));
    await reattachVolumes(cluster.api, limits(), targets, dialog);
    await space.awaitAppOn(NODE);
    expect(await readBoth(space)).toEqual(["today", "today"]);
    await soon("only the app's PVCs are left", async () => {
      const claims = await cluster.objects.list(pvcsApiPath(space.name));
      return claims.length === CLAIMS.length;
    });
  });

  test.concurrent("a PVC waits whenever and however it is made", async () => {
    const { space: old } = await createApp("made-later-old");
    const [snapshot = ""] = snapshotIds(await old.run("pvc list made-later-old/db"));
    const claim = { namespace: "made-later", name: "db" };
    const work = { objects: cluster.objects, call: { ...limits(), status: () => undefined } };
    await oweData(work, [{ claim, source: { kind: "backup", snapshot } }]);

    const space = await BackupNamespace.create(claim.namespace, old.access);
    await space.addClaim("other", {});
    await space.addRestartingApp(["db"]);
    const spec = { ...claimSpec("9Gi", "late"), accessModes: ["ReadWriteOncePod"] };
    for (const isLast of [false, true]) {
      await space.add("v1", "PersistentVolumeClaim", "db", { spec });
      await awaitHeldPod(space, "app-0");
      const uid = (await getPvc(cluster.objects, claim))?.metadata.uid;
      expect(await getPersistentVolume(cluster.objects, `pvc-${uid}`)).toBeUndefined();
      if (isLast) break;
      await space.deleteClaim("db");
      await cluster.storage.sh(`kubectl -n ${space.name} delete pod app-0`);
    }
    await space.follow(await space.findings(), "pvc restore", " --yes");
    await space.awaitAppOn(NODE);
    expect(await space.read("db")).toEqual({ file: "monday" });
  });
}
