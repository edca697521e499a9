/** `pvc move`, with the real scripts of the guests. */
import { existsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { KubeRequestSender } from "../../../src/clients/kube/objectClient";
import { getPersistentVolume } from "../../../src/clients/kube/volumes";
import { limits } from "../cluster";
import { reattachOne } from "../reattach";
import { NODE } from "../storage";
import { TAINTED, cluster } from "./harness";
import { beforeSend } from "./localGuest";
import { BackupNamespace } from "./namespace";

const FILES = { "a/rows": "old" };

const moveLine = ({ name }: BackupNamespace, to = TAINTED.node) =>
  `pvc move --yes ${name}/data --to ${to}`;

const TOLERANT = { tolerations: [{ key: TAINTED.key, operator: "Exists" }] };

/** Returns the directory of `data`. */
async function addApp(space: BackupNamespace, ...others: string[]): Promise<string> {
  for (const name of ["data", ...others]) await space.addClaim(name, FILES);
  await space.addRestartingApp(["data", ...others], TOLERANT);
  await space.awaitAppOn(NODE);
  return space.directoryOf("data");
}

export function testMoves() {
  test.concurrent("a move takes all PVCs of a pod, after its last write", async () => {
    const space = await BackupNamespace.create("moving");
    const old = await addApp(space, "logs");
    await space.backUp();
    await space.sh(`cd ${old}; chmod 2750 .; chown 70:71 . a/rows; ln a/rows same; chmod 640 same`);
    const describe = (directory: string) =>
      space.sh(`cd ${directory}; find . -printf '%p %U:%G %m %n %Ts\\n' | sort`);
    let running = ["not read"];
    beforeSend.set(old, async () => {
      running = (await space.listPods()).filter(({ node }) => node).map(({ name }) => name);
      writeFileSync(join(old, "a/rows"), "last");
    });

    expect(await space.run(moveLine(space))).toContain("moving/logs moves from w1 to w2");
    expect(running).toEqual([]);
    await space.awaitAppOn(TAINTED.node);
    expect(await space.read("data")).toEqual({ "a/rows": "last", same: "last" });
    expect(await space.read("logs")).toEqual(FILES);
    expect(await describe(await space.directoryOf("data"))).toBe(await describe(old));
    await cluster.storage.awaitRelease(basename(old));
    expect(await getPersistentVolume(cluster.objects, basename(old))).toBeDefined();
    expect(await space.findings()).toBe("");
    expect(await space.run(moveLine(space))).toContain("w2 has moving/data already");
  });

  test.concurrent("a failed copy gives the PVC its own volume back", async () => {
    const space = await BackupNamespace.create("move-fails");
    const old = await addApp(space);
    beforeSend.set(old, () => space.sh(`mv ${old} ${old}.away`));
    expect(await space.run(moveLine(space), 1)).toContain(`cannot read ${old}`);
    await space.awaitAppOn(NODE);
    expect(await space.volumeOf("data")).toBe(basename(old));
    expect(existsSync(`${old}.arriving`)).toBe(false);
  });

  test.concurrent.each(["repeated", "undone"])("an interrupted move is %s", async (way) => {
    const space = await BackupNamespace.create(`move-${way}`);
    const old = await addApp(space);
    let isCut = false;
    const api: KubeRequestSender = {
      request: (...request) =>
        isCut ? Promise.reject(new Error("cut")) : cluster.api.request(...request),
    };
    beforeSend.set(old, () => Promise.resolve((isCut = true)));
    const { text } = await cluster.run(moveLine(space).split(" "), space.agents, api);
    expect(text).toMatch(/the pods wait[^]*cut/);
    expect(await space.findings()).toContain("data for its move from w1 to w2");

    const isRepeated = way === "repeated";
    if (isRepeated) await space.run(moveLine(space));
    else await reattachOne(cluster.api, limits(), { name: `${space.name}/data` });
    await space.awaitAppOn(isRepeated ? TAINTED.node : NODE);
    expect(await space.read("data")).toEqual(FILES);
  });

  test.concurrent("a move that cannot end is refused while the app runs", async () => {
    const space = await BackupNamespace.create("move-refused");
    await addApp(space);
    const before = await space.listPods();
    await space.write("data", { film: "x".repeat(6 * 2 ** 20) });
    expect(await space.run(moveLine(space), 1)).toMatch(/needs 6MiB, but w2 can spare only 4MiB/);
    expect(await space.run(moveLine(space, "w9"), 1)).toContain("w9 is no worker");
    const typo = "pvc move --yes move-refused/date --to w2";
    expect(await space.run(typo, 1)).toContain("no PVC move-refused/date");
    expect(await space.listPods()).toEqual(before);
  });

  const onFirstNode = { key: "kubernetes.io/hostname", operator: "In", values: [NODE] };
  const required = { nodeSelectorTerms: [{ matchExpressions: [onFirstNode] }] };
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } };
  test.concurrent.each([
    ["taints", {}],
    ["affinity", { ...TOLERANT, affinity }],
  ])("a move is refused until the app's %s allow the worker", async (rule, spec) => {
    const space = await BackupNamespace.create(`move-${rule}`);
    await space.addClaim("data", FILES);
    await space.addRestartingApp(["data"], spec);
    await space.awaitAppOn(NODE);
    expect(await space.run(moveLine(space), 1)).toMatch(RegExp(`could not start on w2: .*${rule}`));
    await space.addRestartingApp(["data"], TOLERANT);
    await cluster.storage.sh(`kubectl -n ${space.name} delete pod app-0`);
    await space.awaitAppOn(NODE);
    await space.run(moveLine(space));
    await space.awaitAppOn(TAINTED.node);
  });
}
