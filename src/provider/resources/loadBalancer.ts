/**
 * `LoadBalancer`: the pool and the policy with which Cilium gives Services their addresses. Only a
 * site without a GitOps tree has this resource. In a tree, the same two objects belong to Flux.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { ProviderError, ignoreUnreachable } from "../../base/errors";
import { fluxWriterIn } from "../../clients/flux/writers";
import { isOurs, stackOwnerLabels, ownerStackInLabels } from "../../clients/helm/ownership";
import { Applier } from "../../clients/kube/apply";
import { withKubeErrors } from "../../clients/kube/failure";
import type { KubeObject } from "../../clients/kube/objectClient";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { L2_POLICIES_PATH, POOLS, parseCiliumIpPool } from "../../clients/kube/servicePools";
import type { LoadBalancerIpPool } from "../../clients/kube/servicePools";
import { PodWaitLimit } from "../../clients/kube/podWaitLimit";
import { awaitGates } from "../../clients/readiness/gate";
import { crdEstablishedGate } from "../../clients/readiness/platform";
import { hasIpInSpans } from "../../contract/addressSpans";
import { CILIUM_POOL_NAME, CILIUM_L2_POLICY, poolOf, rangeText } from "../../contract/loadBalancer";
import { OWN_FIELD_MANAGER } from "../../contract/names";
import { declaration } from "../../contract/resources/loadBalancer";
import type { Inputs, State } from "../../contract/resources/loadBalancer";
import type { Context, ResourceDefinition } from "../lifecycle/resource";

const NAME = "cluster.loadBalancer";

/** Cilium's operator registers them when it starts. Its chart has none. */
const DEFINITIONS = [
  "ciliumloadbalancerippools.cilium.io",
  "ciliuml2announcementpolicies.cilium.io",
];

interface Found {
  /** Our two objects, by their kind and their path. `object` is undefined if it is missing. */
  own: { kind: string; path: string; object: KubeObject | undefined }[];
  otherPools: LoadBalancerIpPool[];
}

/** Sends two requests. */
function look(context: Context, { cluster }: Inputs): Promise<Found> {
  return withKubeErrors(NAME, cluster, async () => {
    const objects = context.pool.cluster().objects(context);
    const policyPath = `${L2_POLICIES_PATH}/${CILIUM_POOL_NAME}`;
    const [pools, policy] = await Promise.all([objects.list(POOLS), objects.get(policyPath)]);
    const pool = pools.find(({ metadata }) => metadata.name === CILIUM_POOL_NAME);
    return {
      own: [
        { kind: "CiliumLoadBalancerIPPool", path: `${POOLS}/${CILIUM_POOL_NAME}`, object: pool },
        { kind: CILIUM_L2_POLICY.kind, path: policyPath, object: policy },
      ],
      otherPools: pools.filter((one) => one !== pool).map(parseCiliumIpPool),
    };
  });
}

const objectsOf = (wanted: Inputs) => [poolOf(wanted), CILIUM_L2_POLICY];

const fields = z.record(z.string(), z.unknown()).catch({});

/** The API adds defaults, so only the fields that we state are compared. */
function stateOf(wanted: Inputs, { own }: Found): State {
  const isApplied = objectsOf(wanted).every(({ kind, spec }) => {
    const live = fields.parse(own.find((one) => one.kind === kind)?.object?.spec);
    return Object.entries(spec).every(([key, value]) => isDeepStrictEqual(live[key], value));
  });
  return { status: isApplied ? "applied" : "changed" };
}

/** Refuses an object with our name that Flux, another stack or a person has made. */
function refuseForeign({ urn }: Context, { own }: Found): void {
  for (const { kind, object } of own) {
    if (object === undefined) continue;
    const name = `${kind} ${CILIUM_POOL_NAME}`;
    const { labels } = object.metadata;
    const flux = fluxWriterIn(labels);
    if (flux !== undefined) {
      const remedy = "Set gitops.tree, so that only Flux applies it. Or remove it from the tree.";
      throw new ProviderError("owned", `${NAME}: ${name} is applied by ${flux}`, remedy);
    }
    if (isOurs(labels, urn)) continue;
    const stack = ownerStackInLabels(labels);
    const ours = Object.entries(stackOwnerLabels(urn)).map((label) => label.join("="));
    throw new ProviderError(
      stack === undefined ? "foreign" : "owned",
      `${NAME}: ${name} exists, and ${stack ? `the stack ${stack}` : "no stack"} has made it`,
      `To take it over, run: kubectl label --overwrite ${name} ${ours.join(" ")}`,
    );
  }
}

/** Refuses a range that another pool has too. Cilium would give no address of the newer pool. */
function refuseOverlap({ range }: Inputs, { otherPools }: Found): void {
  for (const { name, spans } of otherPools) {
    const shared = range.filter((address) => hasIpInSpans(spans, address));
    if (shared.length === 0) continue;
    const pool = `CiliumLoadBalancerIPPool ${name}`;
    throw new ProviderError(
      "input",
      `${NAME}: ${pool} already has ${rangeText(shared)}`,
      `Choose another range, or run: kubectl delete ${pool}`,
    );
  }
}

/** Undefined if the API does not answer. A new cluster has none during its preview. */
function lookIfPossible(context: Context, wanted: Inputs): Promise<Found | undefined> {
  return look(context, wanted).catch(ignoreUnreachable);
}

export const loadBalancerResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 600,
  immutable: {},
  mirrored: [],
  isInCluster: true,
  id: ({ cluster }) => `${cluster}/${CILIUM_POOL_NAME}`,
  drift: (_wanted, { status }) => (status === "applied" ? [] : ["status"]),
  predict: () => ({ status: "applied" }),
  explain: (_context, { inputs }) => `Services get the addresses ${rangeText(inputs.range)}`,

  async observe(context, wanted, recorded) {
    const found = await (recorded === undefined ? lookIfPossible : look)(context, wanted);
    return found && stateOf(wanted, found);
  },

  async refuse(context, wanted) {
    const found = await lookIfPossible(context, wanted);
    if (found === undefined) return;
    refuseForeign(context, found);
    refuseOverlap(wanted, found);
  },

  async converge(context, wanted) {
    const cluster = context.pool.cluster();
    const applier = new Applier(cluster, context, OWN_FIELD_MANAGER);
    await withKubeErrors(NAME, wanted.cluster, async () => {
      await awaitGates(context, cluster, {
        name: NAME,
        gates: DEFINITIONS.map(crdEstablishedGate),
        limit: new PodWaitLimit(context, cluster, context.workSeconds),
        remedy: "Install Cilium with gitops.seeds.cilium, or check the log of cilium-operator.",
      });
      for (const object of objectsOf(wanted)) {
        const metadata = { ...object.metadata, labels: stackOwnerLabels(context.urn) };
        await applier.apply({ ...object, metadata });
      }
    });
    return stateOf(wanted, await look(context, wanted));
  },

  /** The addresses are no longer claimed, so the cluster must stop announcing them. */
  async remove(context, wanted) {
    const objects = new KubeRestClient(context.pool.cluster(), context);
    for (const { path, object } of (await look(context, wanted)).own) {
      const { labels = {}, uid = "" } = object?.metadata ?? {};
      if (!isOurs(labels, context.urn) || fluxWriterIn(labels) !== undefined) continue;
      await withKubeErrors(NAME, wanted.cluster, () => objects.delete(path, uid));
    }
  },
};
