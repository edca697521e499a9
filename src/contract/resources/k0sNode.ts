/** The inputs and outputs of `K0sNode`. */
import { z } from "zod";
import { nameField, roleRule, storePathField, taintField } from "./fields";
import { pinnedHostFields } from "./placement";
import { memberVmSchema } from "./vm";

export const inputs = z.object({
  ...pinnedHostFields,
  name: nameField.describe("Name of the VM."),
  hostName: z
    .string()
    .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, "must be a host name in lower case")
    .describe("The guest's host name: its name in Kubernetes and etcd."),
  address: z.ipv4().describe("The guest's IPv4 address."),
  role: roleRule,
  cluster: z.string().min(1).describe("Name of the cluster."),
  labels: z
    .record(z.string(), z.string())
    .default({})
    .describe("Labels of the node. Others are left as they are."),
  taints: z
    .array(taintField)
    .default([])
    .describe("Taints of the node: `key=value:Effect`. Others are left as they are."),
  closure: storePathField.describe("The guest's system."),
  k0sUnit: z.string().describe("Hash of the k0s unit: if it changes, k0s restarts."),
  k0sVersion: z.string().describe("Version of k0s: `1.36.3+k0s.2`."),
  nameservers: z
    .array(z.string())
    .optional()
    .describe("The nameservers in that system, so that a preview can name the pods that use them."),
  mounts: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      "Mount point -> its image or shared directory on the host, so that a preview can name the " +
        "PVCs that a change cuts off from their data.",
    ),
  vm: memberVmSchema
    .optional()
    .describe("The rest of its VM, which this resource changes. Default: MicroVm changes it."),
  imported: z
    .boolean()
    .default(false)
    .describe(
      "Its VM was imported, and is not changed: it keeps its system, and must be a member already.",
    ),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "ready; not ready; incomplete: a join or a leave was interrupted; cordoned: a drain was " +
        "interrupted; draining, drained: an operator drains or drained its hypervisor; stopped: " +
        "as the site requires; being deleted: only a finalizer keeps its Node or EtcdMember.",
    ),
  memberId: z.string().describe("Id of the member of etcd. Empty: it has no vote."),
  labels: z.record(z.string(), z.string()).describe("The labels that the site manages."),
  taints: z.array(z.string()).describe("The taints that the site manages."),
  pending: z
    .string()
    .default("")
    .describe(
      "The pending change of its VM: install, live, restart, start, stop or move; finish: " +
        "complete an interrupted change; record: record on the host that it has joined; " +
        "pods: replace pods with old DNS settings of the node; " +
        "maintenance: what the site changed while its host was in maintenance. Empty: none.",
    ),
  running: z.boolean().default(true).describe("Its VM runs."),
  runner: z.string().default("").describe("The installed runner of its VM. Empty: not known."),
  stale: z
    .boolean()
    .default(false)
    .describe("Its VM runs another system or other hardware than the installed one."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "K0sNode",
  description:
    "A member of a k0s cluster. Joins the cluster, sets labels and taints, and changes the VM in " +
    "a rolling update. Drains the node before a restart and before a removal. A removal also " +
    "takes the member out of etcd and stops k0s. The disks of the VM do not change.",
  inputs,
  outputs,
} as const;
