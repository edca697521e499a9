/**
 * Keeps the kubelet of a replaced VM out of the cluster. It has a valid certificate for the name of
 * its successor, and Kubernetes cannot revoke one.
 *
 *     kw2 of generation 1 writes on its Node: the generation 1, and the ID of its certificate
 *     kw2 of generation 0 boots: it has another certificate, so an admission policy denies each of
 *     its writes. The Node is not Ready by it, and it gets no token for a pod
 *
 * The one write that any kubelet of the name may make is to put its own certificate there, with the
 * same or a higher generation: scripts/guests/k0s-name-holder.sh. So the right VM always gets back
 * in, after a renewal as after a restore. A Node without the label admits each kubelet of its name.
 */
import { listFoundVms } from "../observation/namesakes/survey";
import {
  POLICIES_API,
  POLICY_BINDINGS_API,
  writeAdmissionObject,
} from "../../clients/kube/admissionPolicy";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeNode } from "../../clients/kube/objects";
import { patchObject } from "../../clients/kube/volumes";
import { isWorker } from "../../contract/names";
import type { Context } from "../../provider/lifecycle/resource";
import type { Inputs } from "../../provider/resources/k0sNode/state";
import { findVm } from "../../provider/resources/k0sNode/vm";

const POLICY = "pulumi-microvm-replaced-workers";
const GENERATION_LABEL = "pulumi-microvm/generation";
const KUBELET_ANNOTATION = "pulumi-microvm/kubelet";

const generationIn = (node: string): string =>
  `int(${node}.metadata.?labels[?'${GENERATION_LABEL}'].orValue('0'))`;

const namesCaller = (node: string): string =>
  `${node}.metadata.?annotations[?'${KUBELET_ANNOTATION}'].orValue('') in ` +
  "request.userInfo.extra['authentication.kubernetes.io/credential-id']";

const POLICY_SPEC = {
  // It sees each write of each user, so a fault of it must not stop the cluster.
  failurePolicy: "Ignore",
  paramKind: { apiVersion: "v1", kind: "Node" },
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ["*"],
        apiVersions: ["*"],
        operations: ["CREATE", "UPDATE", "DELETE"],
        resources: ["*/*"],
      },
    ],
  },
  matchConditions: [
    {
      name: "kubelet",
      expression: "request.userInfo.username == 'system:node:' + params.metadata.name",
    },
  ],
  validations: [
    {
      expression:
        `${namesCaller("params")} || request.resource.resource == 'nodes' && ` +
        `request.operation == 'UPDATE' && ${namesCaller("object")} && ` +
        `${generationIn("object")} >= ${generationIn("oldObject")}`,
      message: "a recovery has given the name of this worker to another VM",
    },
  ],
};

const BINDING_SPEC = {
  policyName: POLICY,
  validationActions: ["Deny"],
  paramRef: {
    selector: { matchExpressions: [{ key: GENERATION_LABEL, operator: "Exists" }] },
    parameterNotFoundAction: "Allow",
  },
};

/** The policy does nothing until a worker has written its generation. */
export async function denyReplacedWorkers(objects: KubeRestClient): Promise<void> {
  await writeAdmissionObject(objects, POLICIES_API, POLICY, POLICY_SPEC);
  await writeAdmissionObject(objects, POLICY_BINDINGS_API, POLICY, BINDING_SPEC);
}

/**
 * Lets the VM of this generation hold its name. The Node has a higher one only if the cluster has
 * come from the backup of another line, such as a rehearsal.
 */
export async function reserveNodeName(
  objects: KubeRestClient,
  node: Pick<KubeNode, "name" | "labels"> | undefined,
  generation: number,
): Promise<void> {
  if (generation > 0) await denyReplacedWorkers(objects);
  if (node === undefined || Number(node.labels[GENERATION_LABEL] ?? 0) <= generation) return;
  const labels = { [GENERATION_LABEL]: null };
  await patchObject(objects, `/api/v1/nodes/${node.name}`, { metadata: { labels } });
}

/** Does that for the VM that the site has as this member. */
export async function reserveNameOfMember(
  context: Context,
  wanted: Inputs,
  node: KubeNode | undefined,
): Promise<void> {
  const found = isWorker(wanted.role) ? await findVm(context, wanted) : undefined;
  if (found === undefined) return;
  const vms = listFoundVms(wanted.host, found.facts, { urn: context.urn, running: [] });
  const generation = vms.find(({ name }) => name === wanted.name)?.identity?.generation ?? 0;
  await reserveNodeName(new KubeRestClient(context.pool.cluster(), context), node, generation);
}
