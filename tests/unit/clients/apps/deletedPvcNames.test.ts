/** The finding about a deleted PVC hides the secret variables of Flux. */
import { findTerminatingPvcs } from "../../../../src/clients/apps/terminating";
import { KUSTOMIZATIONS_PATH } from "../../../../src/clients/flux/fluxObjects";
import { NOTHING_OBSERVED } from "../../../../src/commands/status/findings/observedStack";
import { findDeletedPvcs } from "../../../../src/commands/status/findings/terminating";
import { appsWith } from "../../commands/status/statusOf";
import { PODS, READY, clusterWith, pod } from "./objects";

const metadata = { name: "variables", namespace: "flux-system" };
const spec = { postBuild: { substituteFrom: [{ kind: "Secret", name: "variables" }] } };
const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data-acme" } }];

async function observe(deletion: object) {
  const claim = { name: "data-acme", namespace: "shop", uid: "1", ...deletion };
  const { objects } = clusterWith({
    "/api/v1/persistentvolumeclaims": [{ metadata: claim, spec: { volumeName: "pvc-1" } }],
    [PODS]: [pod("acme", READY, { nodeName: "kw1", volumes })],
    [KUSTOMIZATIONS_PATH]: [{ metadata, spec }],
    "/api/v1/secrets": [{ metadata, data: { A: btoa("acme") } }],
  });
  const list = jest.spyOn(objects, "list");
  const terminatingPvcs = await findTerminatingPvcs(objects, () => objects.list(PODS), 0);
  const findings = findDeletedPvcs({
    ...NOTHING_OBSERVED,
    apps: appsWith({ terminatingPvcs }),
  });
  return { findings, requests: list.mock.calls.length };
}

test("the names of the PVC and of its pod are hidden", async () => {
  const { findings } = await observe({ deletionTimestamp: "2026-12-01T00:00:00Z" });
  expect(findings).toMatchObject([
    { object: "PVC shop/[secret]", what: expect.stringContaining("pods end: [secret]") },
  ]);
  expect(JSON.stringify(findings)).not.toContain("acme");
});

test("without a deleted PVC, no Secret is read", async () => {
  expect(await observe({})).toEqual({ findings: [], requests: 1 });
});
