/** Ways to delete a claim that no forecast of a commit can see. */
import type { PvcName } from "../../src/clients/kube/volumes";
import { pvcApiPath } from "../../src/clients/kube/volumes";
import { helmMerge } from "../../src/gitops/tree/json";
import { claimOf, soon, statefulSetOf } from "./storage";
import type { Storage } from "./storage";

export interface Accident {
  claim: PvcName;
  /** Makes the claim, as its owner does at first and after the accident. */
  make: () => Promise<unknown>;
  happen: () => Promise<unknown>;
}

/** Each has a claim of its own, in the existing `namespace` or in one that begins like it. */
export function accidentsIn(storage: Storage, namespace: string): Record<string, Accident> {
  const deleted = { namespace, name: "deleted" };
  const inside = { namespace: `${namespace}-doomed`, name: "inside" };
  const owned = { namespace, name: "owned" };
  const set = { namespace, name: "db" };
  const maps = `/api/v1/namespaces/${namespace}/configmaps`;
  /** Makes a ConfigMap, and returns the metadata of an object that it owns. */
  const owner = async (name: string, own: object = {}) => {
    const kind = { apiVersion: "v1", kind: "ConfigMap" };
    await storage.apply({ ...kind, metadata: { namespace, name, ...own } });
    const uid = (await storage.objects.get(`${maps}/${name}`))?.metadata.uid ?? "";
    return { ownerReferences: [{ ...kind, name, uid }] };
  };
  return {
    "kubectl delete pvc": {
      claim: deleted,
      make: () => storage.apply(claimOf(deleted)),
      happen: () => storage.delete(pvcApiPath(deleted)),
    },
    "kubectl delete namespace": {
      claim: inside,
      make: () => storage.addNamespace(inside.namespace).then(() => storage.apply(claimOf(inside))),
      async happen() {
        const path = `/api/v1/namespaces/${inside.namespace}`;
        await storage.delete(path);
        await soon("the namespace is gone", async () => !(await storage.objects.get(path)));
      },
    },
    "a chain of owners": {
      claim: owned,
      async make() {
        const metadata = await owner("parent", await owner("grandparent"));
        await storage.apply(helmMerge(claimOf(owned), { metadata }));
      },
      happen: () => storage.delete(`${maps}/grandparent`),
    },
    "a scale-down": {
      claim: { namespace, name: "data-db-0" },
      make: () => storage.apply(statefulSetOf(set, 1)),
      happen: () => storage.apply(statefulSetOf(set, 0)),
    },
  };
}
