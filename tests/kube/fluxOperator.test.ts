/**
 * Flux by the flux-operator. A stand-in in this file makes one of Flux's controllers from the
 * FluxInstance, with the labels of the real operator, and reports the instance as Ready.
 */
import { X509Certificate, createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fluxControllersResource } from "../../src/provider/resources/flux/controllers";
import type { Context } from "../../src/provider/lifecycle/resource";
import { identity } from "../unit/clients/kube/apiServer";
import { contextOf } from "../unit/provider/context";
import { settle, startCluster } from "./cluster";
import type { Cluster } from "./cluster";
import { definitionOf } from "./kinds";
import { failed, until } from "./seeds";

const NAMESPACE = "flux-system";
const GROUP = "fluxcd.controlplane.io";
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments`;
const INSTANCE = `/apis/${GROUP}/v1/namespaces/${NAMESPACE}/fluxinstances/flux`;

const CA = new X509Certificate(identity.ca).fingerprint256;

let cluster: Cluster;
let directory: string;
beforeAll(async () => {
  cluster = await startCluster();
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-flux-"));
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

const deployment = (name: string, labels: object): object => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name, namespace: NAMESPACE, labels },
  spec: {
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: { containers: [{ name: "manager", image: `example.org/${name}` }] },
    },
  },
});

function wantedWith(spec: object): Parameters<typeof fluxControllersResource.converge>[1] {
  const metadata = { name: "flux", namespace: NAMESPACE };
  const objects = [
    { apiVersion: `${GROUP}/v1`, kind: "FluxInstance", metadata, spec },
    deployment("flux-operator", { "app.kubernetes.io/name": "flux-operator" }),
    definitionOf({ group: GROUP, version: "v1", kind: "FluxInstance" }),
    { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } },
  ];
  const text = objects.map((one) => JSON.stringify(one)).join("\n---\n");
  const manifests = join(directory, "flux.yaml");
  writeFileSync(manifests, text);
  const digest = createHash("sha256").update(text).digest("hex");
  return { namespace: NAMESPACE, manifests, digest, caFingerprint: CA };
}

function contextWith(): Context {
  const context = contextOf("urn:pulumi:prod::project::microvm:index:FluxControllers::flux");
  jest.spyOn(context.pool, "cluster").mockReturnValue(cluster.access);
  return context;
}

async function operate(): Promise<void> {
  await until(
    async () => (await cluster.objects.get(`${DEPLOYMENTS}/flux-operator`)) !== undefined,
  );
  await settle(cluster, `${DEPLOYMENTS}/flux-operator`);
  await until(async () => (await cluster.objects.get(INSTANCE)) !== undefined);
  const labels = {
    "app.kubernetes.io/part-of": "flux",
    [`${GROUP}/name`]: "flux",
    [`${GROUP}/namespace`]: NAMESPACE,
  };
  await cluster.request("POST", DEPLOYMENTS, deployment("source-controller", labels));
  await settle(cluster, `${DEPLOYMENTS}/source-controller`);
  const conditions = [{ type: "Ready", status: "True", observedGeneration: 1 }];
  await cluster.request("PATCH", `${INSTANCE}/status`, { status: { conditions } });
}

test("an instance with sync is refused: the site makes the same objects", async () => {
  const wanted = wantedWith({ sync: { kind: "GitRepository" } });
  const error = await failed(
    fluxControllersResource.converge(contextWith(), wanted, undefined, undefined),
  );
  expect(error.message).toMatch(/the FluxInstance has spec\.sync/);
  expect(await cluster.objects.get(INSTANCE)).toBeUndefined();
});

test("the instance is applied until Flux applies it itself", async () => {
  const wanted = wantedWith({ distribution: { version: "2.x" } });
  const operator = operate();
  const state = await fluxControllersResource.converge(contextWith(), wanted, undefined, undefined);
  await operator;
  expect(state).toEqual({
    status: "ready",
    owner: "pulumi",
    writers: {
      "Deployment flux-system/source-controller": "flux-operator: FluxInstance flux-system/flux",
      "FluxInstance flux-system/flux": "pulumi",
    },
  });
  const crd = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/fluxinstances.${GROUP}`;
  for (const path of [INSTANCE, crd, `/api/v1/namespaces/${NAMESPACE}`]) {
    const { annotations } = (await cluster.objects.get(path))?.metadata ?? {};
    expect(annotations).toMatchObject({ "kustomize.toolkit.fluxcd.io/prune": "disabled" });
  }
  // kustomize-controller applies it from the tree.
  const labels = { "kustomize.toolkit.fluxcd.io/name": "flux-system" };
  await cluster.request("PATCH", INSTANCE, { metadata: { labels } });
  const seen = await fluxControllersResource.observe(contextWith(), wanted, state);
  expect(seen).toMatchObject({
    owner: "flux",
    writers: {
      "FluxInstance flux-system/flux": "kustomize-controller: Kustomization flux-system",
    },
  });
});
