/** The inputs and outputs of `K0sCluster`. */
import { z } from "zod";
import {
  absolutePathField,
  caFingerprintField,
  kubeNameField,
  nameField,
  roleRule,
  storePathField,
  taintField,
} from "./fields";
import { memberVmSchema } from "./vm";
import { SECRET_PROPERTIES } from "./secrets";

const member = z
  .object({
    host: nameField.describe("Name of its hypervisor in the provider's configuration."),
    address: z.ipv4().describe("The guest's IPv4 address."),
    role: roleRule,
    closure: storePathField
      .optional()
      .describe("The guest's system. Omit it for an imported VM, which keeps its current system."),
    k0sUnit: z
      .string()
      .optional()
      .describe("Hash of the k0s unit: if it changes, k0s restarts. Omit it like `closure`."),
    k0sVersion: z
      .string()
      .optional()
      .describe("Version of k0s: `1.36.3+k0s.2`. Omit it like `closure`."),
    hardware: z
      .string()
      .optional()
      .describe("Hash of the VMM's configuration. Default: not known."),
    restart: z.string().optional().describe("The site's text `restart`. Default: not known."),
    running: z.boolean().optional().describe("False: the site stops its VM. Default: true."),
    updatePolicy: memberVmSchema.shape.updatePolicy
      .unwrap()
      .optional()
      .describe("How its running VM gets a new system. Default: live."),
  })
  .meta({ id: "K0sMember" });

const dataVolume = z
  .object({
    image: absolutePathField.describe("The image's path on the host."),
    directory: z
      .string()
      .regex(/^(\/[a-z0-9]+)*$/, "must be empty, or a path such as /lib/k0s")
      .describe("Where the image has /var/lib/k0s: `/lib/k0s`. Empty: at its root."),
  })
  .meta({ id: "K0sDataVolume" });

export const inputs = z.object({
  name: kubeNameField.describe("Name of the cluster."),
  endpoint: z.string().min(1).describe("Where clients reach the API: address or DNS name."),
  virtualIp: z
    .ipv4()
    .optional()
    .describe("The virtual IP of the controllers, which must be free. Default: none."),
  serviceAddresses: z
    .array(z.ipv4())
    .optional()
    .describe("Each address that a Service can get. They must be free. Default: none."),
  retainVolumes: z
    .boolean()
    .optional()
    .describe("Whether volumes are retained, for the warning when that ends. Default: false."),
  needsBackups: z
    .boolean()
    .optional()
    .describe("Whether k0s is upgraded only after a backup of the cluster. Default: false."),
  addressCheck: memberVmSchema.shape.addressCheck.describe(
    "Whether no other device may have these addresses. Default: require.",
  ),
  sans: z.array(z.string()).default([]).describe("More names of the API's certificate."),
  podNetwork: z.string().describe("Network of the pods. Dual-stack: IPv4, a comma, IPv6."),
  serviceNetwork: z.string().describe("Network of the services, in the same form."),
  nodeLocalLoadBalancing: z.boolean().describe("Workers have a load balancer for the API."),
  caFingerprint: caFingerprintField
    .optional()
    .describe(
      "Fingerprint of the CA of an existing cluster to take over. Default: none; a new cluster " +
        "is created.",
    ),
  maxUnavailable: z
    .int()
    .min(1)
    .default(1)
    .describe("How many members may be down at the same time. Default: 1."),
  members: z.record(z.string(), member).describe("VM -> what it runs as a member."),
  taints: z
    .record(z.string(), z.array(taintField))
    .optional()
    .describe(
      "Member -> the taints of its node. The founder registers with them, and they show which " +
        "nodes take the pods of members that leave. Default: none.",
    ),
  dataVolumes: z
    .record(z.string(), dataVolume)
    .optional()
    .describe(
      "Member -> the volume with its data of k0s. The preview of a new cluster looks there for " +
        "a previous one. Default: none.",
    ),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  caFingerprint: z.string().describe("SHA-256 of the CA's certificate: AB:CD:..."),
  founder: z.string().describe("The controller that created the cluster. Empty: taken over."),
  kubeconfig: z
    .string()
    .describe("Kubeconfig with full access to the cluster, through the endpoint."),
  kubeconfigStatus: z
    .string()
    .describe(
      "valid; expires soon; outdated: for another endpoint or another CA; " +
        "revoked: its account is gone; irrevocable: from an earlier release; " +
        "lost: no controller has an identity of the provider.",
    ),
  unavailable: z
    .record(z.string(), z.string())
    .describe("Controllers of the cluster whose API does not answer -> why."),
  outdated: z
    .record(z.string(), z.string())
    .default({})
    .describe("Members whose upgrade to another minor version is pending -> their k0s version."),
  stopping: z
    .array(z.string())
    .optional()
    .describe("Members that still run although the site stops them with the API. Absent: none."),
  ownership: z.string().describe("owned, altered, missing or `owned by URN`."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "K0sCluster",
  description:
    "A k0s cluster. It is created once on one controller, or taken over by the fingerprint of " +
    "its CA. Removing the resource stops k0s on all members. Their disks are not touched.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.K0sCluster,
} as const;
