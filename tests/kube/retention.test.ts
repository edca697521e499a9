/** `cluster.retainVolumes`, `reattach` and `purge`, with Kubernetes' real controllers. */
import { X509Certificate } from "node:crypto";
import { errorText } from "../../src/base/errors";
import { silentLog } from "../../src/base/log";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { HOLDER_LABEL } from "../../src/backups/contract/backups";
import { RESTORING_PVC } from "../../src/backups/contract/pvcBackups";
import { purgeReleasedVolume } from "../../src/commands/erase/purge";
import { exitCodeForError } from "../../src/commands/terminal/errors";
import type { Terminal } from "../../src/commands/terminal/terminal";
import type { KubeRequestSender } from "../../src/clients/kube/objectClient";
import { PV_API, pvcApiPath, pvcTitle } from "../../src/clients/kube/volumes";
import { FORMER_RECLAIM_LABEL } from "../../src/pvcs/contract/retention";
import { getPvc, getPersistentVolume } from "../../src/clients/kube/volumes";
import type { PvcName } from "../../src/clients/kube/volumes";
import { dividePvcHistory } from "../../src/backups/rules/history";
import type { VolumeContent } from "../../src/pvcs/commands/reattach/contents";
import { helmMerge } from "../../src/gitops/tree/json";
import { HostPool } from "../../src/provider/lifecycle/pool";
import type { Context } from "../../src/provider/lifecycle/resource";
import { volumeRetentionResource } from "../../src/pvcs/provider/retention";
import {
  eraseReleasedVolume,
  findErasableVolume,
} from "../../src/pvcs/commands/erase/releasedVolume";
import { readRetention } from "../../src/pvcs/commands/releasedVolumes";
import { followRemedy } from "../remedies/follow";
import type { Operator } from "../remedies/follow";
import { Stack } from "../scripts/stack";
import type { Program } from "../scripts/stack";
import { identity } from "../unit/clients/kube/apiServer";
import { accidentsIn } from "./accidents";
import { limits, startCluster } from "./cluster";
import type { Cluster } from "./cluster";
import { commandsOf } from "./gitops/platform";
import { reattachOne } from "./reattach";
import type { ReattachRequest } from "./reattach";
import { startRetainWatch } from "./retainWatch";
import { NODE, Storage, claimOf, claimSpec, podSpec, soon, statefulSetOf } from "./storage";

const INPUTS = {
  cluster: "production",
  caFingerprint: new X509Certificate(identity.ca).fingerprint256,
};
const SITE: Program = { "VolumeRetention volumes": INPUTS };

let cluster: Cluster;
let storage: Storage;
const stack = new Stack("prod", () => ({ hosts: "{}" }));
const operator: Operator<Program> = {
  up: (site) => stack.up(site),
  refusal: (site) => stack.up(site).then(() => "accepted", errorText),
  expectEmptyPreview: async (site) => expect(await stack.preview(site)).toEqual([]),
};

beforeAll(async () => {
  cluster = await startCluster();
  storage = await Storage.start(cluster.access, cluster.kubeconfig);
  jest.spyOn(HostPool.prototype, "cluster").mockReturnValue(cluster.access);
  await storage.addNamespace("shop");
}, 3_600_000);
afterAll(async () => {
  storage.stop();
  await cluster.stop();
});

const inShop = (name: string): PvcName => ({ namespace: "shop", name });
const policyOf = async (volume: string) =>
  (await getPersistentVolume(storage.objects, volume))?.spec.persistentVolumeReclaimPolicy;
const releasedOf = async (claim: PvcName, hasKey = true) =>
  (await readRetention(storage.objects, hasKey)).released.filter(
    (one) => one.claim === pvcTitle(claim),
  );

function contextOf(retainVolumes = true, seconds = 150): Context {
  const config = { ...cluster.access.config, members: {}, retainVolumes };
  const pool = new HostPool({ ...parseProviderConfig({ hosts: "{}" }), cluster: config });
  const call = { ...limits(), deadline: Date.now() + seconds * 1000, status: () => undefined };
  return { ...call, urn: "", workSeconds: seconds, pool, log: silentLog };
}

function reattach(name: string, more: Partial<ReattachRequest> = {}, api?: KubeRequestSender) {
  return reattachOne(api ?? cluster.access, contextOf(), { name, ...more });
}

/** Fails after each new request that changes something, and notes it. */
const killedAfterChange = (changes: string[]): KubeRequestSender => ({
  async request(call, request) {
    const answer = await cluster.access.request(call, request);
    const change = JSON.stringify(request);
    if (request.method === "GET" || changes.includes(change)) return answer;
    changes.push(change);
    throw new Error("killed");
  },
});

const terminal: Terminal = {
  print: () => undefined,
  note: () => undefined,
  paint: (_color, text) => text,
  during: (_what, work) => work(),
};
const purge = (name: string, confirm = name) =>
  purgeReleasedVolume(terminal, contextOf(), name, { confirm });

/** Runs the command at the end of an error's remedy. */
async function follow(failing: Promise<unknown>, says: string): Promise<void> {
  const error = await failing.then(() => "accepted", errorText);
  expect(error).toContain(says);
  await storage.sh(error.slice(error.lastIndexOf(": kubectl ") + 2));
}

/** Makes a claim with a file, and returns its volume. */
async function made(claim: PvcName, text: string, spec = claimSpec()): Promise<string> {
  await storage.apply(claimOf(claim, spec));
  return storage.write(claim, text);
}

/** The same, after an up and the deletion of the claim. */
async function released(claim: PvcName, text = "old"): Promise<string> {
  const volume = await made(claim, text);
  await stack.up(SITE);
  await storage.deleteClaim(claim);
  return volume;
}

describe("up", () => {
  test("without the key, a file goes with its claim", async () => {
    const volume = await made(inShop("lost"), "text");
    await storage.deleteClaim(inShop("lost"));
    expect([await policyOf(volume), storage.fileIn(volume)]).toEqual([undefined, undefined]);
  });

  test("retains new volumes, marks them, and leaves ephemeral ones alone", async () => {
    await stack.up(SITE);
    const [ours, theirs] = [await made(inShop("ours"), "a"), await made(inShop("theirs"), "b")];
    const spec = { persistentVolumeReclaimPolicy: "Retain" };
    await storage.objects.patch(`${PV_API}/${theirs}`, { spec });
    await storage.apply({ ...claimOf(inShop("unbound")), metadata: inShop("unbound") });
    expect(await stack.preview(SITE)).toEqual(["VolumeRetention volumes uncovered"]);
    const change = { isNew: false, inputs: INPUTS, observed: undefined, before: INPUTS };
    expect(await volumeRetentionResource.explain?.(contextOf(), change)).toMatch(
      /volumes of shop\/ours$/,
    );
    expect(await readRetention(storage.objects, true)).toMatchObject({
      uncovered: ["shop/ours"],
    });
    expect(await policyOf(ours)).toBe("Delete");
    await stack.up(SITE);

    const ephemeral = { volumeClaimTemplate: { spec: claimSpec("1Mi", "late") } };
    const job = podSpec({ name: "scratch", ephemeral });
    await storage.apply({ apiVersion: "v1", kind: "Pod", metadata: inShop("job"), spec: job });
    const scratch = await storage.volumeOf(inShop("job-scratch"));
    await operator.expectEmptyPreview(SITE);
    await stack.up(SITE);
    const policies = await Promise.all([ours, theirs, scratch].map(policyOf));
    expect(policies).toEqual(["Retain", "Retain", "Delete"]);
    const marked = await storage.objects.list(PV_API, { labelSelector: FORMER_RECLAIM_LABEL });
    expect(marked.map(({ metadata }) => metadata.name)).toEqual([ours]);

    cluster.requests.length = 0;
    await stack.up(SITE);
    expect(cluster.requests).toEqual([`GET ${PV_API}`]);
  });

  test("a controller retains each new volume, and spares what up spares", async () => {
    const early = await made(inShop("early"), "a");
    const stop = startRetainWatch(storage.env);
    try {
      const ephemeral = { volumeClaimTemplate: { spec: claimSpec("1Mi", "late") } };
      const spec = podSpec({ name: "scratch", ephemeral });
      await storage.apply({ apiVersion: "v1", kind: "Pod", metadata: inShop("batch"), spec });
      const scratch = await storage.volumeOf(inShop("batch-scratch"));
      const annotations = { [RESTORING_PVC]: "shop/data" };
      await storage.apply(helmMerge(claimOf(inShop("interim")), { metadata: { annotations } }));
      const restoring = await storage.volumeOf(inShop("interim"));
      const setBack = await made(inShop("set-back"), "c");
      await soon("the volume is retained", async () => (await policyOf(setBack)) === "Retain");
      const back = { spec: { persistentVolumeReclaimPolicy: "Delete" } };
      await storage.objects.patch(`${PV_API}/${setBack}`, back);
      // The garbage collector leaves an owner of an unknown kind alone.
      const run = { apiVersion: "tekton.dev/v1", kind: "PipelineRun", name: "ci", uid: "1" };
      await storage.apply(
        helmMerge(claimOf(inShop("ci")), { metadata: { ownerReferences: [run] } }),
      );
      const ofJob = await storage.volumeOf(inShop("ci"));
      // The events come in order, so the others are decided when this one is.
      const young = await made(inShop("young"), "b");
      await soon("the volume is retained", async () => (await policyOf(young)) === "Retain");
      const policies = await Promise.all([early, scratch, restoring, setBack, ofJob].map(policyOf));
      expect(policies).toEqual(["Retain", "Delete", "Delete", "Delete", "Delete"]);
      await operator.expectEmptyPreview(SITE);

      await storage.deleteClaim(inShop("young"));
      expect(storage.fileIn(young)).toBe("b");
      expect(await releasedOf(inShop("young"), false)).toMatchObject([{ name: young }]);
    } finally {
      stop();
      await storage.deleteClaim(inShop("interim"));
    }
  });

  test("fails closed if the API refuses the policy", async () => {
    const volume = await made(inShop("guarded"), "a");
    const apiVersion = "admissionregistration.k8s.io/v1";
    const metadata = { name: "no-retain" };
    const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"] };
    await storage.apply({
      apiVersion,
      kind: "ValidatingAdmissionPolicy",
      metadata,
      spec: {
        matchConstraints: { resourceRules: [{ ...rule, resources: ["persistentvolumes"] }] },
        validations: [{ expression: "false", message: "not allowed here" }],
      },
    });
    const spec = { policyName: metadata.name, validationActions: ["Deny"] };
    await storage.apply({ apiVersion, kind: "ValidatingAdmissionPolicyBinding", metadata, spec });
    const isDenied = () =>
      storage.objects.patch(`${PV_API}/${volume}`, {}).then(() => false, Boolean);
    await soon("the policy holds", isDenied);

    const removeCause = async (): Promise<void> => {
      await storage.delete(`/apis/${apiVersion}/validatingadmissionpolicybindings/no-retain`);
      await soon("the policy is gone", async () => !(await isDenied()));
    };
    const says = ["not allowed here", "Remove the cause, and run up"];
    await followRemedy(operator, { refused: SITE, says, steps: [removeCause, SITE] });
  });
});

describe("reattach", () => {
  test("brings a file back after each accident, to the next claim", async () => {
    const accidents = Object.entries(accidentsIn(storage, "shop"));
    for (const [, { make }] of accidents) await make();
    for (const [name, { claim }] of accidents) await storage.write(claim, name);
    await stack.up(SITE);
    const survive = accidents.map(async ([name, { claim, make, happen }]) => {
      const volume = await storage.volumeOf(claim);
      await happen();
      await storage.awaitRelease(volume);
      expect(await releasedOf(claim)).toMatchObject([{ size: "1Mi", state: "released" }]);
      expect(await reattach(pvcTitle(claim))).toMatchObject({ volume, isBound: false });
      expect(await releasedOf(claim)).toMatchObject([{ name: volume, state: "reserved" }]);
      await make();
      expect(await storage.read(claim)).toBe(name);
    });
    await Promise.all(survive);
    await operator.expectEmptyPreview(SITE);
  });

  test("the next claim gets no new volume while Kubernetes is slow to bind it", async () => {
    const [claim, later] = [inShop("slow"), inShop("later")];
    const volume = await released(claim);
    await reattach(volume);
    const newVolumeOf = async (name: PvcName) => {
      const uid = (await getPvc(storage.objects, name))?.metadata.uid;
      return getPersistentVolume(storage.objects, `pvc-${uid}`);
    };
    await storage.withoutControllers(async () => {
      await storage.apply(claimOf(claim));
      // The provisioner takes the claims in their order. This one shows that it has seen both.
      const annotations = { "volume.kubernetes.io/storage-provisioner": "openebs.io/local" };
      await storage.apply(helmMerge(claimOf(later), { metadata: { annotations } }));
      await soon("the later claim has a volume", () => newVolumeOf(later));
      expect(await newVolumeOf(claim)).toBeUndefined();
    });
    expect(await storage.read(claim)).toBe("old");
    await storage.volumeOf(later);
    await stack.up(SITE);
  });

  test("replaces the new claim of a StatefulSet, after a question", async () => {
    const claim = inShop("data-queue-0");
    await storage.apply(statefulSetOf(inShop("queue"), 1));
    const old = await storage.write(claim, "old");
    await stack.up(SITE);
    await storage.apply(statefulSetOf(inShop("queue"), 0));
    await storage.awaitRelease(old);
    await storage.apply(statefulSetOf(inShop("queue"), 1));
    const empty = await storage.write(claim, "new");
    const runningPod = () =>
      soon("the pod has a node", async () => {
        const pod = await storage.objects.get("/api/v1/namespaces/shop/pods/queue-0");
        return JSON.stringify(pod?.spec ?? {}).includes('"nodeName"') && pod?.metadata.uid;
      });
    const first = await runningPod();

    cluster.requests.length = 0;
    const refuse = jest.fn().mockRejectedValue(new Error("no"));
    await expect(reattach("shop/data-queue-0", { confirm: refuse })).rejects.toThrow("no");
    expect(refuse.mock.calls).toMatchObject([["shop/data-queue-0", [{ name: "queue-0" }], false]]);
    expect(cluster.requests.filter((one) => !one.startsWith("GET"))).toEqual([]);

    expect(await reattach("shop/data-queue-0")).toMatchObject({ volume: old, isBound: true });
    expect(await runningPod()).not.toBe(first);
    expect([await storage.read(claim), storage.fileIn(empty)]).toEqual(["old", "new"]);
    await storage.awaitRelease(empty);
    expect(await releasedOf(claim)).toContainEqual(
      expect.objectContaining({ name: empty, replacedBy: old }),
    );
    // The same command changes nothing more. The name of the other volume undoes it.
    expect(await reattach("shop/data-queue-0", { confirm: refuse })).toMatchObject({ volume: old });
    await reattach(empty);
    expect([await storage.read(claim), storage.fileIn(old)]).toEqual(["new", "old"]);
  });

  test("continues after each change, and leaves a larger claim to its owner", async () => {
    const claim = inShop("larger");
    const old = await released(claim);
    const larger = claimSpec("5Mi", "late");
    const manifest = (version: string): string =>
      JSON.stringify(helmMerge(claimOf(claim, larger), { metadata: { labels: { version } } }));
    const apply = (version: string) =>
      storage.sh(
        `echo '${manifest(version)}' | kubectl apply --server-side --field-manager=helm -f -`,
      );
    await apply("1");
    const empty = await storage.write(claim, "new");
    const volume = { name: "data", persistentVolumeClaim: { claimName: claim.name } };
    const spec = { ...podSpec(volume), nodeName: NODE };
    await storage.apply({ apiVersion: "v1", kind: "Pod", metadata: inShop("user"), spec });

    const changes: string[] = [];
    await soon("the command ends", () =>
      reattach("shop/larger", {}, killedAfterChange(changes)).catch((error: unknown) => {
        expect([errorText(error), storage.fileIn(old), storage.fileIn(empty)]).toEqual([
          "killed",
          "old",
          "new",
        ]);
        return undefined;
      }),
    );
    expect(changes.join()).toMatch(/"POST".*"PATCH".*"DELETE"/);
    // Without --force-conflicts, as Helm applies it.
    await apply("2");
    await storage.awaitRelease(empty);
    expect([await storage.read(claim), storage.fileIn(empty)]).toEqual(["old", "new"]);
  });

  test("deletes nothing if a pod, the claim or the volume changes before the answer", async () => {
    const claim = inShop("asked");
    const old = await released(claim);
    const volume = { name: "data", persistentVolumeClaim: { claimName: claim.name } };
    const spec = { ...podSpec(volume), nodeName: NODE };
    const addPod = (name: string) =>
      storage.apply({ apiVersion: "v1", kind: "Pod", metadata: inShop(name), spec });
    const deletePod = (name: string) => storage.delete(`/api/v1/namespaces/shop/pods/${name}`);
    await made(claim, "new");
    await addPod("first");
    const changes: Record<string, () => Promise<unknown>> = {
      "the pod second": () => addPod("second"),
      "the pod first": () => deletePod("first").then(() => addPod("first")),
      "the PVC shop/asked": async () => {
        for (const pod of ["first", "second"]) await deletePod(pod);
        await storage.delete(pvcApiPath(claim));
        await soon("the claim is gone", async () => !(await getPvc(storage.objects, claim)));
        await made(claim, "newer");
        await addPod("first");
      },
      [`the volume ${old}`]: () =>
        storage.objects.patch(`${PV_API}/${old}`, { spec: { claimRef: { uid: "other" } } }),
    };
    for (const [what, change] of Object.entries(changes)) {
      const confirm = async (): Promise<void> => {
        await change();
        cluster.requests.length = 0;
      };
      const error: unknown = await reattach(old, { confirm }).catch((thrown: unknown) => thrown);
      expect([exitCodeForError(error), errorText(error)]).toEqual([
        4,
        expect.stringContaining(what),
      ]);
      expect(cluster.requests.filter((one) => !one.startsWith("GET"))).toEqual([]);
    }
    await reattach(old);
    expect(await storage.read(claim)).toBe("old");
  });

  test("gives a pending claim its volume, of any size", async () => {
    const claim = inShop("pending");
    await released(claim);
    await storage.apply({ ...claimOf(claim, claimSpec("9Mi", "late")), metadata: claim });
    const { uid } = (await getPvc(storage.objects, claim))?.metadata ?? {};
    await reattach("shop/pending");
    expect(await storage.read(claim)).toBe("old");
    expect(await reattach("shop/pending")).toMatchObject({ isBound: true, replaced: [] });
    expect((await getPvc(storage.objects, claim))?.metadata.uid).toBe(uid);
  });

  test("asks which of several volumes, and reserves only the last choice", async () => {
    const claim = inShop("twice");
    const [first, second] = [await released(claim, "first"), await released(claim, "second")];
    for (const command of [reattach, purge]) {
      await expect(command("shop/twice")).rejects.toThrow(/several volumes .*name of one volume/s);
    }
    await reattach(first);
    await reattach(second);
    await storage.awaitRelease(first);
    await storage.apply(claimOf(claim));
    expect([await storage.read(claim), storage.fileIn(first)]).toEqual(["second", "first"]);
  });

  test("moves a volume to another namespace, and continues after each change", async () => {
    const [from, claim] = [inShop("moving"), { namespace: "store", name: "moved" }];
    await storage.addNamespace("store");
    const old = await made(from, "old");
    const empty = await made(claim, "new");
    const volume = { name: "data", persistentVolumeClaim: { claimName: claim.name } };
    const metadata = { ...claim, labels: { [HOLDER_LABEL]: "true" } };
    const spec = { ...podSpec(volume), nodeName: NODE };
    await storage.apply({ apiVersion: "v1", kind: "Pod", metadata, spec });
    await follow(reattach(old, { claim }), "belongs to the PVC shop/moving");
    await storage.awaitRelease(old);

    // The pod of a backup is deleted without a question.
    const request = { claim, confirm: jest.fn() };
    const killing = killedAfterChange([]);
    await soon("the command ends", () =>
      reattach("shop/moving", request, killing).catch((error: unknown) => {
        expect(errorText(error)).toBe("killed");
        return undefined;
      }),
    );
    expect(request.confirm).not.toHaveBeenCalled();
    expect([await storage.read(claim), storage.fileIn(empty)]).toEqual(["old", "new"]);
    expect(await reattach(old, request)).toMatchObject({ pvc: "store/moved", replaced: [empty] });
    const ofEmpty = { id: "1", time: "2020-01-01T00:00:00Z" };
    const moved = await getPersistentVolume(storage.objects, old);
    expect(dividePvcHistory([ofEmpty], moved)).toMatchObject({ unrestored: [], foreign: [] });
  });

  test("reserves a volume for another name, which can be corrected", async () => {
    const claim = inShop("right");
    const volume = await released(inShop("former"));
    expect(await reattach(volume, { claim: inShop("typo") })).toMatchObject({ isBound: false });
    await reattach(volume, { claim });
    await storage.apply(claimOf(claim));
    expect(await storage.read(claim)).toBe("old");
  });

  test("takes the only volume with data, and otherwise ranks them", async () => {
    const claim = inShop("many");
    const volumes: string[] = [];
    for (const text of ["a", "b", "c", "d"]) volumes.push(await released(claim, text));
    const [newer = "", older = "", empty = "", dead = ""] = volumes;
    const contents = new Map<string, VolumeContent>([
      [newer, { sizeKiB: 8, lastWrite: "2026-02-01T00:00:00Z" }],
      [older, { sizeKiB: 8, lastWrite: "2026-01-01T00:00:00Z" }],
      [empty, { isEmpty: true, lastWrite: "2026-03-02T00:00:00Z" }],
      [dead, { loss: "kw1 has left the cluster" }],
    ]);
    const request = { observeContents: () => Promise.resolve(contents) };
    expect(await reattach("shop/many", request).catch(errorText)).toMatch(
      RegExp(`${newer}.*8KiB.*\\n.*${older}.*\\n.*has left.*\\n.*empty[^]*reattach ${newer} --pvc`),
    );
    contents.set(newer, { isEmpty: true });
    await storage.apply({ ...claimOf(claim, claimSpec("1Mi", "late")), metadata: claim });
    for (const attempt of [1, 2]) {
      expect([attempt, (await reattach("shop/many", request)).volume]).toEqual([attempt, older]);
    }
  });

  test("refuses a claim that its manifest ties to another volume or mode", async () => {
    const claim = inShop("tied");
    const volumeName = await released(claim);
    const faults = { volumeName: "other", volumeMode: "Block" };
    for (const [key, value] of Object.entries(faults)) {
      await storage.apply({ ...claimOf(claim, { ...claimSpec(), [key]: value }), metadata: claim });
      await expect(reattach("shop/tied")).rejects.toThrow(`Write ${key}: `);
      await storage.delete(pvcApiPath(claim));
      await soon("the claim is gone", async () => !(await getPvc(storage.objects, claim)));
    }
    await storage.apply(claimOf(claim, { ...claimSpec(), volumeName }));
    await reattach("shop/tied");
    expect(await storage.read(claim)).toBe("old");
    await expect(reattach("shop/ours")).rejects.toThrow("no released volume shop/ours");
  });
});

describe("purge", () => {
  test("erases a volume through its provisioner, but no bound or reserved one", async () => {
    const claim = inShop("purged");
    const volume = await made(claim, "text");
    await stack.up(SITE);
    for (const name of [volume, "shop/purged"]) {
      await expect(purge(name)).rejects.toThrow("is bound to the PVC shop/purged");
    }
    await storage.deleteClaim(claim);
    await reattach(volume);
    await follow(purge(volume), "is reserved");
    await storage.awaitRelease(volume);
    await expect(purge(volume, "other")).rejects.toThrow("the answer was not");
    expect(storage.fileIn(volume)).toBe("text");
    expect(await purge("shop/purged")).toBe(true);
    expect([await policyOf(volume), storage.fileIn(volume)]).toEqual([undefined, undefined]);
    expect(await purge("shop/purged")).toBe(false);
  });

  test("erases nothing if the volume is reserved before the answer", async () => {
    const volume = await released(inShop("wanted"));
    const listed = await findErasableVolume(storage.objects, volume);
    await reattach(volume);
    const erasing = listed && eraseReleasedVolume(storage.objects, contextOf(), listed);
    expect(await erasing?.catch(exitCodeForError)).toBe(4);
    expect([await policyOf(volume), storage.fileIn(volume)]).toEqual(["Retain", "old"]);
  });

  test("says what to do without the node or the provisioner", async () => {
    const claim = inShop("stranded");
    const volume = await released(claim);
    const stranded = await released(inShop("left"));
    const found = await findErasableVolume(storage.objects, volume);
    await storage.delete(`/api/v1/nodes/${NODE}`);
    await expect(reattach(stranded)).rejects.toThrow("a worker that has left the cluster");
    expect(await releasedOf(inShop("left"))).toMatchObject([{ state: "released" }]);
    await follow(purge(stranded), "a worker that has left the cluster");
    expect(await releasedOf(inShop("left"))).toEqual([]);
    const erasing = found && eraseReleasedVolume(storage.objects, contextOf(true, 4), found);
    await expect(erasing).rejects.toThrow("openebs.io/local has not erased");
    expect(await releasedOf(claim)).toMatchObject([{ state: "erasing" }]);
    await follow(reattach(volume), "is being erased");
    const annotations = { "pv.kubernetes.io/provisioned-by": null };
    await storage.objects.patch(`${PV_API}/${volume}`, { metadata: { annotations } });
    await storage.addNode();
    await follow(purge(volume), "no provisioner would erase");
    expect([await policyOf(volume), storage.fileIn(volume)]).toEqual([undefined, "old"]);
  });
});

test("without the key volumes stay, until the guide's command resets the bound ones", async () => {
  const kept = await released(inShop("kept"));
  await stack.up({});
  expect(await releasedOf(inShop("kept"), false)).toMatchObject([{ name: kept }]);
  const ours = await storage.volumeOf(inShop("ours"));
  const theirs = await storage.volumeOf(inShop("theirs"));
  expect(await policyOf(ours)).toBe("Retain");
  await storage.sh(commandsOf("operations", "Stop retaining volumes").join("\n"));
  const policies = await Promise.all([ours, theirs, kept].map(policyOf));
  expect(policies).toEqual(["Delete", "Retain", "Retain"]);
});

describe("a directory", () => {
  function adopt(claim: PvcName, volume: string, node: string, more = {}) {
    const adoption = { claim, volume, node, path: storage.directoryOf(volume) };
    return reattachOne(cluster.access, contextOf(), { ...adoption, ...more });
  }
  beforeAll(() => storage.addNode("attic"));

  test("without a volume goes to its claim, whose empty volume is kept", async () => {
    const claim = inShop("young");
    const volume = await released(claim, "only copy");
    await storage.sh(`kubectl delete pv ${volume}`);
    await expect(adopt(claim, volume, "attic")).rejects.toThrow("no app has made the PVC");
    const empty = await made(claim, "");
    await adopt(claim, volume, "attic");
    expect(await adopt(claim, volume, "attic")).toMatchObject({ replaced: [empty] });
    expect([await storage.read(claim), await policyOf(empty)]).toEqual(["only copy", "Retain"]);
  });

  test("replaces a volume on a dead host, which does not count as kept", async () => {
    const claim = inShop("salvaged");
    const volume = await released(claim, "last writes");
    await storage.sh(`kubectl delete pv ${volume}`);
    const dead = await made(claim, "");
    const isDataGone: ReattachRequest["isDataGone"] = ({ metadata }) =>
      Promise.resolve(metadata.name === dead);
    expect(await adopt(claim, volume, "attic", { isDataGone })).toMatchObject({ replaced: [] });
    expect(await policyOf(dead)).toBe("Retain");
  });

  test("on a worker with a new name keeps its files and the name of its volume", async () => {
    const claim = inShop("renamed");
    const volume = await made(claim, "rows");
    await expect(adopt(claim, volume, "controller")).rejects.toThrow("runs no pods");
    await adopt(claim, volume, "attic");
    expect([await storage.volumeOf(claim), await storage.read(claim)]).toEqual([volume, "rows"]);
    expect(JSON.stringify(await getPersistentVolume(storage.objects, volume))).toContain("attic");
  });
});

test("after a restore, the name of the claim undoes it, also if it is repeated", async () => {
  const claim = inShop("undone");
  const today = await released(claim, "today");
  const restored = await released(claim, "backup");
  await reattach(today);
  await storage.apply(claimOf(claim));
  await storage.volumeOf(claim);
  await storage.sh(`kubectl annotate pv ${restored} pulumi-microvm/restored-snapshot=1`);
  await reattach(restored);
  for (const attempt of [1, 2]) {
    await reattach(pvcTitle(claim));
    expect([attempt, await storage.read(claim)]).toEqual([attempt, "today"]);
  }
});
