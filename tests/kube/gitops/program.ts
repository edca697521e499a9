/**
 * What the real program registers for the key `gitops` of a site, as a program of a `Stack`. It has
 * no provider, so it makes no forecast of a commit. forecast.test.ts tests those refusals.
 */
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as pulumi from "@pulumi/pulumi";
import { stringify } from "yaml";
import { z } from "zod";
import { GitOpsComponent } from "../../../components/gitops/gitOps";
import { readSiteGitOps } from "../../../components/gitops/siteGitOps";
import { isJsonMap, helmMerge } from "../../../src/gitops/tree/json";
import { toPropertyMap } from "../../../src/base/wire";
import { Applier, applyObjectSchema } from "../../../src/clients/kube/apply";
import { withPulumiLifecycle } from "../../../src/provider/lifecycle/lifecycle";
import type { Program } from "../../scripts/stack";
import { parseSite } from "../../siteFiles";
import { identity } from "../../unit/clients/kube/apiServer";

const PROJECT = "site";
const hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const vm = (role: string, number: number): object => ({
  ...{ hypervisor: "hv1", role, vcpu: 1, memory: "1GiB", ip: `198.18.0.${number}` },
  volumes: { var: { size: "1GiB", mountPoint: "/var" } },
});
const SITE = {
  flake: "path:/flake",
  cluster: { name: "production", k0sVersion: "1.36" },
  hypervisors: {
    hv1: { address: "198.18.0.11", ssh: { hostKey }, nic: "eno1", hostIp: "198.18.0.11/24" },
  },
  vms: { kc1: vm("controller", 21), kw1: vm("worker", 22), kw2: vm("worker", 23) },
};

/** The SDK's mocks get a secret as an object with this key. */
const secret = z.object({ "4dabf18193072939515e22adb298388d": z.string(), value: z.unknown() });
const plain = (inputs: unknown): string =>
  JSON.stringify(inputs, (_, one: unknown) => secret.safeParse(one).data?.value ?? one);

export async function programOf(
  directory: string,
  gitops: object,
  secrets: Record<string, string>,
): Promise<Program> {
  const program: Program = {};
  const newResource = ({ type, name, inputs }: pulumi.runtime.MockResourceArgs) => {
    const kind = type.split(":").pop() ?? "";
    const stated = toPropertyMap(z.looseObject({}).parse(JSON.parse(plain(inputs))));
    if (type.startsWith("kubernetes:")) program[`Object ${kind}-${name}`] = { text: plain(inputs) };
    // ClusterApi requires a route to the endpoint.
    if (type.startsWith("microvm:") && kind !== "ClusterApi") program[`${kind} ${name}`] = stated;
    return { id: name, state: { writers: {}, seeded: stated["commit"] } };
  };
  await pulumi.runtime.setMocks({ newResource, call: () => ({}) }, PROJECT, "prod", false);
  const config = Object.entries(secrets).map(([key, text]) => [`${PROJECT}:${key}`, text] as const);
  pulumi.runtime.setAllConfig(Object.fromEntries(config));
  const model = parseSite(stringify({ ...SITE, gitops }), join(directory, "site.yaml"));
  const { cluster, gitOps } = model;
  if (cluster === undefined || gitOps === undefined) throw new Error("the site lacks gitops");
  const resource = Object.assign(new pulumi.ComponentResource("tests:index:Cluster", "cluster"), {
    caFingerprint: pulumi.output(new X509Certificate(identity.ca).fingerprint256),
    kubeconfig: pulumi.output(""),
  });
  const nodes = new Map(model.vms.map(({ name }) => [name, name]));
  const read = await readSiteGitOps(gitOps, model);
  const { ownership } = new GitOpsComponent({ ...read, cluster, resource, nodes, after: [] });
  await new Promise((resolve) => ownership.apply(resolve));
  await pulumi.runtime.disconnect();
  return program;
}

function objectIn(text: string) {
  const object = applyObjectSchema.parse(JSON.parse(text));
  const { apiVersion, kind, metadata } = object;
  const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
  const scope = metadata.namespace === undefined ? "" : `/namespaces/${metadata.namespace}`;
  const plural = `${kind.toLowerCase().replace(/y$/, "ie")}s`;
  return { object, path: `${group}${scope}/${plural}/${metadata.name}` };
}

/** Stands in for the plugin `kubernetes`, with its server-side apply. */
export const appliedObject = withPulumiLifecycle<{ text: string }, { isApplied: boolean }>({
  type: "Object",
  description: "An object in the cluster.",
  inputs: z.object({ text: z.string() }),
  outputs: z.object({ isApplied: z.boolean() }),
  timeoutSeconds: 60,
  immutable: {},
  mirrored: [],
  id: ({ text }) => objectIn(text).path,
  drift: (_, { isApplied }) => (isApplied ? [] : ["isApplied"]),
  predict: () => ({ isApplied: true }),
  async observe(context, { text }) {
    const found: unknown = await context.pool.cluster().objects(context).get(objectIn(text).path);
    const wanted: unknown = JSON.parse(text);
    if (!isJsonMap(found) || !isJsonMap(wanted)) return undefined;
    return { isApplied: isDeepStrictEqual(helmMerge(found, wanted), helmMerge(found, found)) };
  },
  async converge(context, { text }) {
    const applier = new Applier(context.pool.cluster(), context, "pulumi-microvm");
    await applier.apply(objectIn(text).object);
    return { isApplied: true };
  },
  remove: () => Promise.resolve(),
});
