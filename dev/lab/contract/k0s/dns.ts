/** The Deployment and the budget of CoreDNS, which k0s installs. They can block a drain. */
import { z } from "zod";
import { waitFor } from "../../../support/progress";
import { holds, same } from "../report";
import { json, namesIn } from "./cluster";
import type { Machine } from "./machine";

const SYSTEM = "--namespace=kube-system";
const selector = z.object({ matchLabels: z.record(z.string(), z.string()) });
const DNS_PODS = { matchLabels: { "k8s-app": "kube-dns" } };

const podAntiAffinity = z.object({
  requiredDuringSchedulingIgnoredDuringExecution: z.array(z.object({ topologyKey: z.string() })),
});
const deployment = z.object({
  spec: z.object({
    replicas: z.number(),
    selector,
    template: z.object({
      spec: z.object({
        affinity: z.object({ podAntiAffinity }).optional(),
        dnsPolicy: z.string(),
        tolerations: z.array(z.object({ key: z.string() })),
      }),
    }),
  }),
});
const budget = z.object({
  spec: z.object({ minAvailable: z.string(), selector }),
  status: z.object({
    expectedPods: z.number(),
    currentHealthy: z.number(),
    disruptionsAllowed: z.number(),
  }),
});

/** With one node: one replica, which may be evicted. */
export async function expectSingleDns(machine: Machine): Promise<void> {
  const { spec } = deployment.parse(await json(machine, "get", "deployment/coredns", SYSTEM));
  same(spec.replicas, 1, "replicas");
  same(spec.template.spec.affinity, undefined, "affinity");
  same(spec.template.spec.dnsPolicy, "Default", "dnsPolicy");
  holds(!(await namesIn(machine, "pdb", SYSTEM)).includes("coredns"), "no budget");
}

/** With two nodes, of which one has a taint: the second replica waits, and the first must stay. */
export async function expectBlockedDns(machine: Machine, seconds: number): Promise<void> {
  await waitFor("the budget of CoreDNS", seconds, async () => {
    const answer = await machine.k0s("kubectl", "get", "pdb/coredns", SYSTEM, "-o", "json");
    if (answer.code !== 0) return answer.stderr.trim();
    const { status } = budget.parse(JSON.parse(answer.stdout));
    const isBlocked =
      status.expectedPods === 2 && status.currentHealthy === 1 && status.disruptionsAllowed === 0;
    return isBlocked ? undefined : JSON.stringify(status);
  });
  const limit = budget.parse(await json(machine, "get", "pdb/coredns", SYSTEM));
  same(limit.spec, { minAvailable: "50%", selector: DNS_PODS }, "budget");
  const { spec } = deployment.parse(await json(machine, "get", "deployment/coredns", SYSTEM));
  same(spec.replicas, 2, "replicas");
  same(spec.selector, DNS_PODS, "selector");
  const { affinity, tolerations } = spec.template.spec;
  same(affinity?.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution, [
    { topologyKey: "kubernetes.io/hostname" },
  ]);
  same(
    tolerations.map(({ key }) => key),
    ["node-role.kubernetes.io/master", "node-role.kubernetes.io/control-plane"],
  );
}
