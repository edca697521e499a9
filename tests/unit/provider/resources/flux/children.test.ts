/** The wait for a new Kustomization that has started before its target namespace existed. */
import { REQUESTED_AT } from "../../../../../clients/flux/fluxObjects";
import { listUnfinishedChildren } from "../../../../../provider/resources/flux/children";

const FAILED = { type: "Ready", status: "False", reason: "ReconciliationFailed", message: "no" };

async function lookAt({ hasNamespace = true, deadline = Infinity, status = {} }) {
  const objects = [
    {
      metadata: { namespace: "f", name: "root" },
      status: { observedGeneration: 0, lastAppliedRevision: "a" },
    },
    {
      metadata: { namespace: "f", name: "backups" },
      spec: { targetNamespace: "wiki" },
      status: { conditions: [FAILED], ...status },
    },
  ];
  const requests: unknown[] = [];
  const api = {
    list: (path: string) => Promise.resolve(path.endsWith("/kustomizations") ? objects : []),
    get: () => Promise.resolve(hasNamespace ? {} : undefined),
    patch: (_: string, body: unknown) => Promise.resolve(requests.push(body)),
  };
  const retry = { requestedAt: "now", deadline };
  const left = await listUnfinishedChildren(api, "Kustomization f/root", () => true, retry);
  return { left, requests };
}

test("it is awaited, and gets another attempt once the namespace exists", async () => {
  expect(await lookAt({ hasNamespace: false })).toEqual({
    left: ["Kustomization f/backups waits for its namespace"],
    requests: [],
  });
  expect(await lookAt({})).toEqual({
    left: ["Kustomization f/backups tries again"],
    requests: [{ metadata: { annotations: { [REQUESTED_AT]: "now" } } }],
  });
});

test.each([
  ["nothing makes the namespace", { hasNamespace: false, deadline: 0 }],
  ["it fails again", { status: { lastHandledReconcileAt: "now" } }],
  ["it has worked before", { status: { lastAppliedRevision: "a" } }],
])("the wait ends if %s", async (_, facts) => {
  expect(await lookAt(facts)).toEqual({ left: [], requests: [] });
});
