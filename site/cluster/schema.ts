/** The schema of `cluster` in the site file, in zod. */
import { z } from "zod";
import { K0S_ROLES } from "../../contract/names";
import * as cluster from "./scalars";
import { cidr, duration, name } from "../parse/scalars";
import { BACKUP_SCHEDULES } from "../model";
import { choice, demand, flag } from "../parse/keys";

const api = z
  .strictObject({
    endpoint: cluster.apiName
      .optional()
      .describe(
        "Address or DNS name at which clients reach the API, port 6443: a virtual IP, a load " +
          "balancer, or a controller. Without nodeLocalLoadBalancing, a load balancer must also " +
          "forward the ports 8132 and 9443. Default: the address of the only controller; " +
          "required with more than one.",
      ),
    sans: z
      .array(cluster.apiName)
      .optional()
      .describe("Additional names in the API certificate, besides the endpoint. Default: none."),
  })
  .describe("How clients reach the API.");

const networks = z
  .strictObject({
    pods: cidr
      .optional()
      .describe("Network of the pods; each node takes a /24 of it. Default: 10.244.0.0/16."),
    services: cidr.optional().describe("Network of the services. Default: 10.96.0.0/12."),
  })
  .describe("Networks inside the cluster. They cannot change once the cluster exists.");

const drain = z
  .strictObject({
    timeout: duration.optional().describe("Time limit for draining one node. Default: 10m."),
    localStorage: choice("refuse", "delete").describe(
      "Pods with an emptyDir volume. Its content is lost with the pod. delete (default): the " +
        "drain evicts them, including pods of k0s itself; refuse: the drain fails and names them.",
    ),
    unmanagedPods: choice("refuse", "delete").describe(
      "Pods that no controller creates again. refuse (default): the drain fails and names them; " +
        "delete: they are evicted.",
    ),
  })
  .describe(
    "How a node is drained. PodDisruptionBudgets are always respected; pods of DaemonSets stay.",
  );

const backup = demand(
  z.strictObject({
    recipients: z
      .array(cluster.recipient)
      .optional()
      .describe(
        "Public keys of age (age1...) or SSH. Each backup is encrypted for all of them, and each " +
          "of their owners can restore it.",
      ),
    keep: z
      .int()
      .min(1)
      .max(1000)
      .optional()
      .describe("How many backups each hypervisor keeps. Default: 7."),
    schedule: choice(...BACKUP_SCHEDULES).describe(
      "How often a controller makes a scheduled backup. Default: none.",
    ),
  }),
  "recipients",
).describe("Encrypted backups of the cluster, on the hypervisors of controllers. Default: none.");

export const clusterSchema = demand(
  z.strictObject({
    name: name.optional().describe("Name of the cluster, also in the kubeconfig. Cannot change."),
    k0sVersion: cluster.k0sMinor
      .optional()
      .describe('Minor version of k0s, in quotes: "1.36". The flake pins the patch version.'),
    api: api.optional(),
    network: networks.optional(),
    nodeLocalLoadBalancing: flag.describe(
      "A load balancer on each worker for the API and for konnectivity, so that workers survive " +
        "the loss of a controller. Cannot change once the cluster exists. Default: true.",
    ),
    caFingerprint: cluster.fingerprint
      .optional()
      .describe(
        "SHA-256 fingerprint of the cluster's CA certificate (/var/lib/k0s/pki/ca.crt). Takes " +
          "over a running cluster that Pulumi did not create. Default: none.",
      ),
    maxUnavailable: z
      .int()
      .min(1)
      .max(1000)
      .optional()
      .describe("How many members may be down at the same time. Default: 1."),
    drain: drain.optional(),
    backup: backup.optional(),
  }),
  "name",
  "k0sVersion",
).describe("The k0s cluster of the VMs that have a role. Required if a VM has one.");

/** Keys of a VM for its membership in the cluster. */
export const member = {
  role: choice(...K0S_ROLES).describe("k0s role. Default: none."),
  labels: z
    .record(cluster.labelKey, cluster.labelValue)
    .optional()
    .describe(
      "Labels of the Kubernetes node. They are set through the API; a change restarts nothing. " +
        "Not for pure controllers, which have no node. Default, without topology labels: " +
        "topology.kubernetes.io/zone is the hypervisor.",
    ),
  taints: z
    .array(cluster.taint)
    .optional()
    .describe(
      "Taints of the Kubernetes node: dedicated=gpu:NoSchedule. A change needs no restart. " +
        "Not for pure controllers. Default: none.",
    ),
};

export type ClusterFile = z.infer<typeof clusterSchema>;
