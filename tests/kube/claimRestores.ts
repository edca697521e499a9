/** `claims restore` with Kubernetes' real controllers. The test stands in for the pod of restic. */
import { errorText } from "../../base/errors";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { listVolumeClaims } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { planClaimRestore, restoreClaims } from "../../provider/operations";
import type { ClaimRestorePlan, ClaimWork } from "../../provider/operations";
import { OPERATOR, schedule } from "../unit/clients/k8up/objects";
import { limits } from "./cluster";
import { claimOf, claimSpec, podSpec } from "./storage";
import type { Storage } from "./storage";

const namespace = "restored";
const SNAPSHOTS = [
  { id: "aaaaaaaa", time: "2020-01-01T00:00:00Z" },
  { id: "bbbbbbbb", time: "2999-01-01T00:00:00Z" },
];
const ANSWERS: [RegExp, unknown][] = [
  [/\/schedules\?/, { items: [schedule(namespace)] }],
  [/\/deployments\?/, { items: [OPERATOR] }],
  [/\/log$/, SNAPSHOTS],
  [/\/log\?/, "Fatal: no space left on device"],
];

export function testClaimRestores(setUp: () => { api: KubeRequestSender; storage: Storage }): void {
  let phase = "Succeeded";

  /** A new pod ends at once. A restoring one first writes the ID of its snapshot as the file. */
  const withRestic: KubeRequestSender = {
    async request(call, request) {
      const { api, storage } = setUp();
      const known = ANSWERS.find(([path]) => path.test(request.path));
      if (known) return { status: 200, body: JSON.stringify(known[1]) };
      const answer = await api.request(call, request);
      if (request.method !== "POST" || !request.path.includes("/pods?")) return answer;
      const [, name = ""] = /"name":"(.*?)"/.exec(request.body ?? "") ?? [];
      const [, snapshot] = /"restore","(\w+)"/.exec(request.body ?? "") ?? [];
      if (snapshot) await storage.write({ namespace, name }, snapshot);
      const status = { phase: snapshot ? phase : "Succeeded" };
      await storage.objects.patch(`/api/v1/namespaces/${namespace}/pods/${name}/status`, {
        status,
      });
      return answer;
    },
  };

  function workWith(api: KubeRequestSender): ClaimWork {
    const call = { ...limits(), status: (): void => undefined };
    return { objects: new KubeRestClient(api, call), call };
  }

  async function plan(name: PvcName): Promise<ClaimRestorePlan[]> {
    const request = { name, snapshot: undefined, isDataGone: () => Promise.resolve(false) };
    const found = await planClaimRestore(workWith(withRestic), request);
    return found ? [found] : [];
  }

  const restore = (plans: ClaimRestorePlan[], api = withRestic): Promise<unknown> =>
    restoreClaims(api, workWith(api), plans);

  async function emptyClaim(name: string): Promise<{ claim: PvcName; volume: string }> {
    const { storage } = setUp();
    const claim = { namespace, name };
    await storage.addNamespace(namespace);
    await storage.apply(claimOf(claim, claimSpec("1Mi", "late")));
    return { claim, volume: await storage.write(claim, "written since") };
  }

  test("ends with the backup before the loss, if it is cut after each change", async () => {
    const { storage } = setUp();
    const { claim, volume } = await emptyClaim("cut");
    const made = new Set<string>();
    const cutting: KubeRequestSender = {
      async request(call, request) {
        const answer = await withRestic.request(call, request);
        const change = JSON.stringify(request);
        if (request.method === "GET" || made.has(change)) return answer;
        made.add(change);
        throw new Error("cut");
      },
    };
    for (let plans = await plan(claim); plans.length > 0; plans = await plan(claim)) {
      expect(await restore(plans, cutting).catch(errorText)).toBe("cut");
    }
    expect(made.size).toBeGreaterThan(10);
    expect(await storage.read(claim)).toBe("aaaaaaaa");
    await storage.awaitRelease(volume);
    expect(storage.fileIn(volume)).toBe("written since");
    const claims = await listVolumeClaims(storage.objects);
    expect(claims.filter(({ metadata }) => metadata.namespace === namespace)).toHaveLength(1);
  });

  test("a failure of restic, or a pod that was not listed, leaves the claim as it is", async () => {
    const { storage } = setUp();
    const { claim } = await emptyClaim("failing");
    phase = "Failed";
    await expect(restore(await plan(claim))).rejects.toThrow("no space left on device");
    phase = "Succeeded";

    const confirmed = await plan(claim);
    const mount = { name: "data", persistentVolumeClaim: { claimName: claim.name } };
    const spec = { ...podSpec(mount), nodeName: "w1" };
    await storage.apply({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { namespace, name: "late" },
      spec,
    });
    await expect(restore(confirmed)).rejects.toThrow(/the pod late .* was not listed/);
    expect(await storage.read(claim)).toBe("written since");

    await restore(await plan(claim));
    expect(await storage.read(claim)).toBe("aaaaaaaa");
  });
}
