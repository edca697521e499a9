/**
 * Where a site puts the parts of its cluster. It comes from the inputs of the resources, because a
 * state and a plan have them for the deployed site, and a plan also for the new one. Pure.
 */
import { z } from "zod";
import { parseUrn } from "../../../base/urn";
import { parseJson } from "../../../contract/json";
import { ZONE_LABEL, isWorker } from "../../../contract/names";
import { roleRule } from "../../../contract/resources/fields";
import { stopsAllMembers } from "../../../contract/stoppedCluster";

export interface DeclaredResource {
  urn: string;
  inputs: unknown;
}

export interface LayoutMember {
  hypervisor: string;
  address: string;
  role: z.infer<typeof roleRule>;
  isRunning: boolean;
  memoryMiB: number;
  hasGitea: boolean;
  /** Undefined unless it is a worker with a raw volume and a zone, in a cluster with Ceph. */
  cephZone: string | undefined;
}

export interface Layout {
  hypervisors: string[];
  members: LayoutMember[];
  endpoint: string;
  hasBackups: boolean;
  /** The addresses of `cluster.loadBalancer`. Absent: the site has none. */
  serviceRange?: string[];
}

const text = z.string();
const hypervisor = z.object({
  host: text,
  wants: z.array(z.object({ name: text, memoryMiB: z.number() })).catch([]),
});
const cluster = z.object({
  endpoint: text,
  serviceAddresses: z.array(text).optional().catch(undefined),
  members: z.record(
    text,
    z.object({ host: text, address: text, role: roleRule, running: z.boolean().catch(true) }),
  ),
});
const node = z.object({ name: text, hostName: text, labels: z.record(text, text).catch({}) });
const rawVolume = z.object({ vm: text, fsType: z.literal("none") });
const gitServer = z.object({ node: text });
/** The configuration of a provider has JSON in place of objects. */
const withBackups = z.object({
  cluster: text.transform(parseJson).pipe(z.object({ backup: z.object({}) })),
});

/** Finds the hypervisor and the duties of each member. Undefined for a site without a cluster. */
export function buildClusterLayout(resources: readonly DeclaredResource[]): Layout | undefined {
  const all = <T>(type: string, schema: z.ZodType<T>): T[] =>
    resources
      .filter(({ urn }) => parseUrn(urn).type === type)
      .flatMap(({ inputs }) => schema.safeParse(inputs).data ?? []);
  const [found] = all("microvm:index:K0sCluster", cluster);
  if (found === undefined) return undefined;
  const hosts = all("microvm:index:Hypervisor", hypervisor);
  const vms = hosts.flatMap(({ wants }) => wants);
  const nodes = all("microvm:index:K0sNode", node);
  const [gitea] = all("microvm:index:GitSeed", gitServer);
  const hasCeph = resources.some(({ urn }) => urn.includes(":components:RookCeph$"));
  const withOsd = hasCeph ? all("microvm:index:Volume", rawVolume).map(({ vm }) => vm) : [];

  const members = Object.entries(found.members).map(([name, member]): LayoutMember => {
    const { hostName = name, labels = {} } = nodes.find((one) => one.name === name) ?? {};
    const hasOsd = isWorker(member.role) && withOsd.includes(name);
    return {
      hypervisor: member.host,
      address: member.address,
      role: member.role,
      // A stopped cluster is judged as it will run.
      isRunning: member.running || stopsAllMembers(Object.values(found.members)),
      memoryMiB: vms.find((vm) => vm.name === name)?.memoryMiB ?? 0,
      hasGitea: gitea?.node === hostName,
      cephZone: hasOsd ? labels[ZONE_LABEL] : undefined,
    };
  });
  return {
    hypervisors: hosts.map(({ host }) => host).sort(),
    members,
    endpoint: found.endpoint,
    hasBackups: all("pulumi:providers:microvm", withBackups).length > 0,
    ...(found.serviceAddresses && { serviceRange: found.serviceAddresses }),
  };
}
