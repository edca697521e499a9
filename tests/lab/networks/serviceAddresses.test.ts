/**
 * `cluster.loadBalancer` in a site without a GitOps tree. The lab imitates how Cilium assigns
 * addresses and moves leases. `npm run test:vms` has the real Cilium, and real calls.
 */
import { join } from "node:path";
import { STOPPING } from "../../../src/contract/loadBalancer";
import { clusterSite, kubectl, useCluster } from "../cluster";
import { GITEA_CHART, LabGitOps, labChart } from "../gitOpsSite";
import { expectNoChanges, failingPreview, lab, ok, on, preview, previewText } from "../lab";
import { program, until, up } from "../lab";
import { SiteCopy } from "../site";
import { soakTest } from "../../selection";

const site = new SiteCopy();
const charts = new LabGitOps();
const kube = (words: string): Promise<string> => kubectl("c1", words);

const RANGE = { range: "198.18.0.200-198.18.0.202", addresses: { INGRESS_IP: "198.18.0.200" } };
const POOL = "CiliumLoadBalancerIPPool load-balancer";

/** What the scenarios have changed so far. */
let changes: object = {};

function setSite(more: object): Promise<void> {
  changes = { ...changes, ...more };
  return site.set({
    ...clusterSite({ controllers: 1, workers: 2 }),
    gitops: { seeds: { cilium: { chart: labChart("cilium") } } },
    ...changes,
  });
}

const addressOf = (service: string): Promise<string> =>
  kube(`get service ${service} -o jsonpath={.status.loadBalancer.ingress[*].ip}`);

const awaitAddress = (service: string, address: string): Promise<boolean> =>
  until(`${service} at "${address}"`, 60, async () =>
    (await addressOf(service)) === address ? true : undefined,
  );

const announcer = (): Promise<string> =>
  kube(
    "get -n kube-system lease cilium-l2announce-default.shop -o jsonpath={.spec.holderIdentity}",
  );

async function apply(object: object): Promise<void> {
  await ok(lab(["ssh", "c1", "k0s kubectl apply -f -"], JSON.stringify(object)));
}

function addService(name: string, annotations: object = {}): Promise<void> {
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
  return apply({ apiVersion: "v1", kind: "Service", metadata: { name, annotations }, spec });
}

useCluster(site);
beforeAll(() => charts.serve(join(GITEA_CHART, "..", "cilium")));
afterAll(() => charts.close());

soakTest("Services get addresses, the fixed one last; a second preview is empty", async () => {
  await setSite({ "cluster.loadBalancer": RANGE });
  expect(await previewText()).toContain("microvm:index:LoadBalancer");
  await up();
  await addService("shop");
  await awaitAddress("shop", "198.18.0.201");
  await addService("gateway", { "lbipam.cilium.io/ips": "198.18.0.200" });
  await awaitAddress("gateway", "198.18.0.200");
  await expectNoChanges();
});

soakTest("status lists the address and the node of a Service, or why it is pending", async () => {
  const node = await until("an announcer", 60, announcer);
  await addService("second", { "lbipam.cilium.io/ips": "198.18.0.200" });
  await kube("wait service second --for=condition=cilium.io/IPAMRequestSatisfied=false");
  const { code, text } = await program("status");
  await kube("delete service second");
  expect(text).toMatch(new RegExp(`^default/shop +198\\.18\\.0\\.201 +${node}`, "m"));
  expect(text).toMatch(/default\/second.*default\/gateway/);
  expect(code).toBe(5);
});

soakTest("the address moves to the other worker before its node stops", async () => {
  const first = await announcer();
  const host = first === "w1" ? "hv1" : "hv2";
  await setSite({ [`vms.${first}.restart`]: "once" });
  await up();
  expect(["w1", "w2"].filter((name) => name !== first)).toEqual([await announcer()]);
  const lease = "-n kube-system lease cilium-l2announce-default.shop --show-managed-fields";
  const moved = await kube(`get ${lease} -o jsonpath={.metadata.managedFields[0].time}`);
  const log = `journalctl -q -u microvm@${first} -o short-unix | grep 'Stopping microvm@'`;
  const stopping = Number((await on(host, `${log} | tail -n 1`)).split(" ")[0]);
  expect(Date.parse(moved) / 1000).toBeLessThanOrEqual(stopping);
  expect(await kube("get nodes --show-labels")).not.toContain(STOPPING);
});

soakTest(
  "up restores a deleted policy, and removes the label that a killed run has left",
  async () => {
    await kube("delete CiliumL2AnnouncementPolicy load-balancer");
    await kube(`label node w1 ${STOPPING}=true`);
    expect(Object.keys(await preview()).sort()).toEqual([
      "K0sNode w1",
      "LoadBalancer load-balancer",
    ]);
    await up();
    await kube("get CiliumL2AnnouncementPolicy load-balancer");
    expect(await kube("get nodes --show-labels")).not.toContain(STOPPING);
  },
);

soakTest("a smaller range names the Services that lose their address; remedies work", async () => {
  const spec = { blocks: [{ start: "198.18.0.203", stop: "198.18.0.209" }] };
  const kind = "CiliumLoadBalancerIPPool";
  await apply({ apiVersion: "cilium.io/v2", kind, metadata: { name: "mine" }, spec });
  await kube(`label ${POOL} pulumi-microvm/stack-`);
  await setSite({
    "cluster.loadBalancer": { ...RANGE, range: ["198.18.0.200", "198.18.0.202/31"] },
  });

  const foreign = await failingPreview();
  expect(foreign).toContain(`${POOL} exists, and no stack has made it`);
  await kube(/run: kubectl (label .*)/.exec(foreign)?.[1] ?? "");
  const overlap = await failingPreview();
  expect(overlap).toContain(`${kind} mine already has 198.18.0.203`);
  await kube(/run: kubectl (delete .*)/.exec(overlap)?.[1] ?? "");

  const text = await up();
  expect(text).toContain("default/shop loses 198.18.0.201");
  expect(text).not.toContain("default/gateway loses");
  await awaitAddress("shop", "198.18.0.202");
  expect(await addressOf("gateway")).toBe("198.18.0.200");
  await expectNoChanges();
});

soakTest("without the key, the pool and the policy are gone, as the preview says", async () => {
  await setSite({ "cluster.loadBalancer": undefined });
  expect(await previewText()).toMatch(
    /Services get no address:\s+default\/gateway loses 198\.18\.0\.200, which it asks for/,
  );
  await up();
  expect(await kube("get CiliumLoadBalancerIPPool,CiliumL2AnnouncementPolicy -o name")).toBe("");
  await awaitAddress("gateway", "");
});
