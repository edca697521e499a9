/** The cluster in the provider's configuration: its members, and how they are drained. Pure. */
import { z } from "zod";
import { K0S_ROLES } from "../../contract/names";

/** The port of the API, on each controller and at the endpoint. */
export const API_PORT = 6443;
/** The port on which the members of etcd reach each other. */
export const ETCD_PORT = 2380;

const member = z
  .object({
    host: z.string().describe("Name of its hypervisor in `hosts`."),
    address: z.ipv4().describe("The guest's IPv4 address."),
    role: z.enum(K0S_ROLES).meta({ id: "K0sRole" }).describe("What the member does."),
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

export const clusterSchema = z
  .object({
    name: z.string().min(1).describe("Name of the cluster."),
    endpoint: z
      .string()
      .min(1)
      .optional()
      .describe("Where workers reach the API. Default: at the controllers, by load balancing."),
    members: z.record(z.string(), member).describe("VM -> where it is, and what it does."),
    maxUnavailable: z
      .int()
      .min(1)
      .default(1)
      .describe("How many members may be down at the same time. Default: 1."),
    drain: drainConfig,
    backup: backupConfig.optional().describe("How backups are made. Default: none are."),
  })
  .meta({ id: "Cluster" });
export type ClusterConfig = z.infer<typeof clusterSchema>;
export type ClusterMember = z.infer<typeof member>;
export type DrainConfig = z.infer<typeof drainConfig>;
export type BackupConfig = z.infer<typeof backupConfig>;

type Members = Pick<ClusterConfig, "members">;

/** The host name of a VM. It is the VM's name in Kubernetes and etcd. */
export const hostNameOf = ({ members }: Members, vm: string): string => members[vm]?.hostName ?? vm;

/**
 * Returns a function that maps a host name to the name of its VM in the site. Without such a VM, it
 * returns the host name itself. If another VM has that name, it adds `(not in the site)`.
 */
export function memberNames({ members }: Members): (hostName: string) => string {
  const vms = new Map(Object.entries(members).map(([vm, { hostName = vm }]) => [hostName, vm]));
  const own = (hostName: string): string =>
    members[hostName] === undefined ? hostName : `${hostName} (not in the site)`;
  return (hostName) => vms.get(hostName) ?? own(hostName);
}
