/**
 * Finds the Services that no node announces during planned steps. A node announces an address only
 * while it can renew a lease in the API. So a Service needs the API, and one node that its policy
 * selects. Pure.
 */
import { vmHostName } from "../../base/clusterConfig";
import type { ClusterConfig } from "../../contract/resources/config";
import { hasQuorum, nameList, countEtcdVoters } from "../../clients/k0s/members";
import type { ObservedMember } from "../../clients/k0s/members";
import { selects } from "../../clients/kube/objects";
import type { KubeLabels } from "../../clients/kube/objects";
import { l2PoliciesForService } from "../../clients/kube/servicePools";
import type { L2AnnouncementPolicy } from "../../clients/kube/servicePools";
import type { LoadBalancerService } from "../../clients/kube/services";
import { isWorker } from "../../contract/names";
import type { ServiceOutage } from "../../contract/notices";
import { list } from "../../contract/plural";
import type { RolloutPlan, RolloutStep } from "./plan";

export interface MemberDowntime {
  /** `while kc1 restarts` */
  when: string;
  down: readonly string[];
  /** The members with a node that run meanwhile. */
  workers: readonly string[];
  interruptsApi: boolean;
}

export interface ServiceAnnouncements {
  /** Only those that a node announces now. */
  services: readonly LoadBalancerService[];
  policies: readonly L2AnnouncementPolicy[];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, { labels: KubeLabels }>;
}

export function rolloutDowntimes({ steps }: RolloutPlan): MemberDowntime[] {
  return steps.flatMap((step) => {
    const { names: down, workersMeanwhile: workers, interruptsApi } = step;
    return workers === undefined ? [] : [{ when: whenOf(step), down, workers, interruptsApi }];
  });
}

function whenOf({ action, names, reasons }: RolloutStep): string {
  const verb = (word: string): string => `${list(names)} ${word}${names.length === 1 ? "s" : ""}`;
  if (action === "leave") return `after ${verb("leave")}`;
  return reasons.includes("stops") ? `after ${verb("stop")}` : `while ${verb("restart")}`;
}

/** The downtime in which the members `down` are down together. */
export function downtimeOf(
  when: string,
  down: readonly string[],
  members: readonly ObservedMember[],
): MemberDowntime {
  const meanwhile = members.map((one) =>
    down.includes(one.name) ? { ...one, isHealthy: false } : one,
  );
  return {
    when,
    down,
    workers: nameList(meanwhile.filter(({ role, isHealthy }) => isWorker(role) && isHealthy)),
    interruptsApi: !hasQuorum(countEtcdVoters(meanwhile)),
  };
}

/** Lists when each Service is unreachable. A Service that stays reachable has no occasions. */
export function predictServiceOutages(
  config: Pick<ClusterConfig, "members">,
  { services, policies, nodes }: ServiceAnnouncements,
  downtimes: readonly MemberDowntime[],
): ServiceOutage[] {
  const canAnnounce = (service: LoadBalancerService, member: string): boolean => {
    const node = vmHostName(config, member);
    const labels = nodes.get(node)?.labels ?? { "kubernetes.io/hostname": node };
    const selecting = l2PoliciesForService(service, policies);
    return node === service.node || selecting.some((one) => selects(one.nodeSelector, labels));
  };
  return services.map((service) => ({
    name: service.name,
    occasions: downtimes.flatMap(({ when, down, workers, interruptsApi }) => {
      if (interruptsApi) return `${when} (announcements need the API)`;
      const able = (names: readonly string[]): boolean =>
        names.some((name) => canAnnounce(service, name));
      return able(down) && !able(workers) ? `${when} (no other node can announce)` : [];
    }),
  }));
}
