/** The provider's configuration: the hosts, the operator's credentials, and the cluster. */
import { z } from "zod";
import { roleRule } from "./fields";

const hop = {
  address: z
    .string()
    .regex(
      /^[A-Za-z0-9]([A-Za-z0-9._:%-]*[A-Za-z0-9])?$/,
      "is neither an IP address nor a DNS name",
    )
    .describe("IP address, DNS name, or alias of the operator's SSH configuration."),
  port: z.int().min(1).max(65535).default(22).describe("Port of its SSH server. Default: 22."),
  user: z
    .string()
    .regex(/^[A-Za-z_][A-Za-z0-9_.-]*$/, "is not a user name")
    .describe("User to log in as: root, or one that has sudo without a password."),
  hostKey: z
    .string()
    .regex(/^[a-z0-9@.-]+ [A-Za-z0-9+/=]+$/, "is not a public key")
    .describe("The pinned host key: `ssh-ed25519 AAAA...`."),
  isUserStated: z
    .boolean()
    .optional()
    .describe("true: `User` of the operator's SSH configuration never replaces root."),
  isPortStated: z
    .boolean()
    .optional()
    .describe("true: `Port` of the operator's SSH configuration never replaces 22."),
};

export interface SshHop {
  address: string;
  port: number;
  user: string;
  hostKey: string;
  isUserStated?: boolean | undefined;
  isPortStated?: boolean | undefined;
  jump?: SshHop | undefined;
}

const hopSchema: z.ZodType<SshHop> = z
  .lazy(() => z.object({ ...hop, jump: jumpHost() }))
  .meta({ id: "JumpHost" });
const jumpHost = () => hopSchema.optional().describe("The jump host before it. Default: none.");

const hostSchema = z
  .object({
    ...hop,
    jump: jumpHost(),
    maintenance: z
      .boolean()
      .default(false)
      .describe(
        "true: the provider does not contact the host, and its resources stay in the state " +
          "unchanged. Default: false.",
      ),
    forget: z
      .boolean()
      .default(false)
      .describe(
        "true: the host is gone for good. The provider does not contact it. A deletion takes a " +
          "resource out of the state and changes nothing on the host. Default: false.",
      ),
    parallelism: z
      .int()
      .min(1)
      .max(64)
      .default(4)
      .describe(
        "How many VMs may start, stop or restart at once. At most 8 stop at once, because each " +
          "needs an SSH session. Default: 4.",
      ),
    waitTimeoutSeconds: z
      .int()
      .min(1)
      .default(21_600)
      .describe("How long an operation may wait for locks and slots. Default: 21600."),
    renamedFrom: z
      .string()
      .optional()
      .describe(
        "The previous name of the host. Resources recorded under it are reached under this name.",
      ),
    retired: z
      .boolean()
      .default(false)
      .describe(
        "true: the host has left the site. The provider sets this itself, and contacts the host " +
          "only for what may still be there. Default: false.",
      ),
  })
  .meta({ id: "Host" });
export type HostConfig = z.infer<typeof hostSchema>;

const member = z
  .object({
    host: z.string().describe("Name of its hypervisor in `hosts`."),
    movedFrom: z.string().optional().describe("The hypervisor that it leaves. Default: none."),
    address: z.ipv4().describe("The guest's IPv4 address."),
    role: roleRule,
    hostName: z
      .string()
      .optional()
      .describe("The guest's host name: its name in Kubernetes and etcd. Default: the VM's name."),
    running: z.boolean().optional().describe("False: the site stops its VM. Default: true."),
  })
  .meta({ id: "ClusterMember" });

const choice = z.enum(["refuse", "delete"]).meta({ id: "DrainChoice" });

const drainConfig = z
  .object({
    timeoutSeconds: z.int().min(1).default(600).describe("Limit of one drain. Default: 600."),
    localStorage: choice
      .default("delete")
      .describe("What a drain does with pods that have an emptyDir volume. Default: delete."),
    unmanagedPods: choice
      .default("refuse")
      .describe("What a drain does with pods that no controller creates again. Default: refuse."),
  })
  .meta({ id: "Drain" });

const backupConfig = z
  .object({
    recipients: z
      .array(z.string().min(1))
      .min(1)
      .describe("Public keys of age or SSH for which backups are encrypted."),
    keep: z.int().min(1).default(7).describe("How many backups each hypervisor keeps. Default: 7."),
  })
  .meta({ id: "Backup" });

export const clusterConfigSchema = z
  .object({
    name: z.string().min(1).describe("Name of the cluster."),
    endpoint: z
      .string()
      .min(1)
      .optional()
      .describe("Where workers reach the API. Default: at the controllers, by load balancing."),
    members: z.record(z.string(), member).describe("VM -> where it is, and what it does."),
    running: z
      .boolean()
      .optional()
      .describe("False: the site stops all members with one key. Default: true."),
    maxUnavailable: z
      .int()
      .min(1)
      .default(1)
      .describe("How many members may be down at the same time. Default: 1."),
    isTemporary: z
      .boolean()
      .optional()
      .describe("true: a change may cut PVCs off from their data. Default: false."),
    giteaClaim: z
      .string()
      .optional()
      .describe("NAMESPACE/NAME of a PVC that up fills again, so it holds no worker back."),
    drain: drainConfig,
    backup: backupConfig.optional().describe("How backups are made. Default: none are."),
    retainVolumes: z
      .boolean()
      .optional()
      .describe("Whether the volumes of PVCs are retained, for status. Default: false."),
  })
  .meta({ id: "Cluster" });
export type ClusterConfig = z.infer<typeof clusterConfigSchema>;
export type ClusterMember = z.infer<typeof member>;
export type DrainConfig = z.infer<typeof drainConfig>;
export type BackupConfig = z.infer<typeof backupConfig>;

export const providerConfigSchema = z.object({
  hosts: z.record(z.string(), hostSchema).describe("Name of a host -> how to reach it."),
  agent: z.boolean().default(true).describe("Use the agent at SSH_AUTH_SOCK. Default: true."),
  identityFiles: z
    .array(z.string().regex(/^[^\p{Cc}"]+$/u, "is not a file's name"))
    .default([])
    .describe(
      "Key files, read in each run. `~` is the home directory of the current user. " +
        "Default: those of the operator's SSH configuration.",
    ),
  privateKey: z
    .string()
    .optional()
    .describe("A private key in OpenSSH format. It is kept encrypted in the state."),
  backupRepository: z
    .string()
    .optional()
    .describe(
      "The stack's repository in the bucket, which the guards of data read. " +
        "Empty: its address is unknown. Default: none.",
    ),
  backupCredentials: z
    .record(z.string(), z.string())
    .optional()
    .describe("The variables of restic for that repository. Default: none."),
  helm: z
    .string()
    .min(1)
    .optional()
    .describe("The program `helm`, version 4, on this machine. Default: helm, found on PATH."),
  cluster: clusterConfigSchema.optional().describe("The k0s cluster of the site. Default: none."),
});
export type ProviderConfig = z.infer<typeof providerConfigSchema>;
