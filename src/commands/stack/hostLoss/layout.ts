/**
 * Where a site puts the parts of its cluster. It comes from the inputs of the resources, because a
 * state and a plan have them for the deployed site, and a plan also for the new one. Pure.
 */
import { z } from "zod";
import { parseUrn } from "../../../base/urn";
import { parseJson } from "../../../contract/json";
import { ZONE_LABEL, isWorker } from "../../../contract/names";
import type { ResourceInputs, ResourceType } from "../../../contract/resources";
import { roleRule } from "../../../contract/resources/fields";
import { stopsAllMembers } from "../../../contract/stoppedCluster";
import { selectResources } from "../../pulumi/resources";

export interface DeclaredResource {
  urn: string;
  inputs: object | undefined;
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

/** The configuration of a provider has JSON in place of objects. */
const withBackups = z.object({
  cluster: z
    .string()
    .transform(parseJson)
    .pipe(z.object({ backup: z.object({}) })),
});

/** Finds the hypervisor and the duties of each member. Undefined for a site without a cluster. */
export function buildClusterLayout(resources: readonly DeclaredResource[]): Layout | undefined {
  const all = <T extends ResourceType>(type: T): Partial<ResourceInputs<T>>[] =>
    selectResources(resources, type).map(({ inputs }) => inputs);
  const [{ members: stated, endpoint, serviceAddresses } = {}] = all("K0sCluster");
  if (stated === undefined || endpoint === undefined) return undefined;
  const hosts = all("Hypervisor");
  const vms = hosts.flatMap(({ wants = [] }) => wants);
  const nodes = all("K0sNode");
  const [gitea] = all("GitSeed");
  const hasCeph = resources.some(({ urn }) => urn.includes(":components:RookCeph$"));
  const raw = hasCeph ? all("Volume").filter(({ fsType }) => fsType === "none") : [];
  const withOsd = raw.map(({ vm }) => vm);

  const members = Object.entries(stated).map(([name, member]): LayoutMember => {
    const { hostName = name, labels = {} } = nodes.find((one) => one.name === name) ?? {};
    const hasOsd = isWorker(member.role) && withOsd.includes(name);
    return {
      hypervisor: member.host,
      address: member.address,
      role: member.role,
      // A stopped cluster is judged as it will run.
      isRunning: member.running !== false || stopsAllMembers(Object.values(stated)),
      memoryMiB: vms.find((vm) => vm.name === name)?.memoryMiB ?? 0,
      hasGitea: gitea?.node === hostName,
      cephZone: hasOsd ? labels[ZONE_LABEL] : undefined,
    };
  });
  return {
    hypervisors: hosts.flatMap(({ host }) => host ?? []).sort(),
    members,
    endpoint,
    hasBackups: resources.some(
      ({ urn, inputs }) =>
        parseUrn(urn).type === "pulumi:providers:microvm" && withBackups.safeParse(inputs).success,
    ),
    ...(serviceAddresses && { serviceRange: serviceAddresses }),
  };
}
