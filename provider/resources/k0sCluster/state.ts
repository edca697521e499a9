/** The inputs and the outputs of `K0sCluster`. */
import { z } from "zod";
import { K0S_ROLES } from "../../../contract/names";
import { caFingerprint, name, storePath } from "../shared/fields";
import { memberVm } from "../vm/memberVm";

const WORD = "[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?";
const LABEL = "[a-z0-9]([a-z0-9-]*[a-z0-9])?";
const EFFECT = "(NoSchedule|PreferNoSchedule|NoExecute)";

/** The syntax of Kubernetes. k0s does not start with another taint. */
export const taint = z
  .string()
  .regex(
    new RegExp(`^(${LABEL}(\\.${LABEL})*/)?${WORD}(=(${WORD})?)?:${EFFECT}$`),
    "must be a taint of Kubernetes: key=value:Effect",
  );

const member = z
  .object({
    host: name.describe("Name of its hypervisor in the provider's configuration."),
    address: z.ipv4().describe("The guest's IPv4 address."),
    role: z.enum(K0S_ROLES).meta({ id: "K0sRole" }).describe("What the member does."),
    closure: storePath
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
    updatePolicy: memberVm.shape.updatePolicy
      .unwrap()
      .optional()
      .describe("How its running VM gets a new system. Default: live."),
  })
  .meta({ id: "K0sMember" });

export const inputs = z.object({
  name: z
    .string()
    .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, "must be lower-case letters, digits and '-'")
    .describe("Name of the cluster."),
  endpoint: z.string().min(1).describe("Where clients reach the API: address or DNS name."),
  sans: z.array(z.string()).default([]).describe("More names of the API's certificate."),
  podNetwork: z.string().describe("Network of the pods."),
  serviceNetwork: z.string().describe("Network of the services."),
  nodeLocalLoadBalancing: z.boolean().describe("Workers have a load balancer for the API."),
  caFingerprint: caFingerprint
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
    .record(z.string(), z.array(taint))
    .optional()
    .describe(
      "Controller -> the taints with which it registers its node if it creates the cluster. " +
        "Default: none.",
    ),
});
export type Inputs = z.infer<typeof inputs>;
export type Member = Inputs["members"][string];

/**
 * The members of the last update, by their present names. A renamed VM keeps its address, and
 * remains the same member. `before`: the inputs of that update.
 */
export function recordedMembers(
  { members }: Pick<Inputs, "members">,
  before: Pick<Inputs, "members"> | undefined,
): Inputs["members"] {
  const recorded = before?.members ?? {};
  const added = Object.entries(members).filter(([vm]) => recorded[vm] === undefined);
  const names = new Map(added.map(([vm, { address }]) => [address, vm]));
  const nameNow = (vm: string, { address }: Member): string =>
    members[vm] === undefined ? (names.get(address) ?? vm) : vm;
  return Object.fromEntries(
    Object.entries(recorded).map(([vm, member]) => [nameNow(vm, member), member]),
  );
}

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
        "lost: no controller has an identity of the provider.",
    ),
  unavailable: z
    .record(z.string(), z.string())
    .describe("Controllers of the cluster whose API does not answer -> why."),
  outdated: z
    .record(z.string(), z.string())
    .default({})
    .describe("Members whose upgrade to another minor version is pending -> their k0s version."),
  ownership: z.string().describe("owned, altered, missing or `owned by URN`."),
});
export type State = z.infer<typeof outputs>;
