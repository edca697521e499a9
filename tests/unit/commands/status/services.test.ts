/** Services in `status`, in the report of a preview, and in the table of losses. */
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { buildClusterLayout } from "../../../../src/commands/stack/hostLoss/layout";
import {
  assessHostLosses,
  worsenedHostLosses,
} from "../../../../src/commands/stack/hostLoss/losses";
import { renderPlanOverview } from "../../../../src/commands/plan/report/overview";
import { hostLossTable } from "../../../../src/commands/plan/report/sections";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import { formatPlanSummary } from "../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";
import type { Terminal } from "../../../../src/commands/terminal/terminal";
import { ClusterClient } from "../../../../src/clients/k0s/access";
import { withoutCommandMarks } from "../../../../src/contract/commands";
import { poolOf } from "../../../../src/contract/loadBalancer";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import type { ResourceStatus } from "../../../../src/commands/stack/stackObserver";
import { ANNOUNCED, listIn, serviceObject } from "../../../serviceObjects";
import type { Lists } from "../../../serviceObjects";
import { END, build, step, urnOf } from "../plan/eventLog";
import { statusOf } from "./statusOf";

afterEach(() => jest.restoreAllMocks());

const terminal: Terminal = { ...makeStdioTerminal(), paint: (_, text) => text };
const RANGE = ["192.0.2.200", "192.0.2.201"];
const POOL = poolOf({ range: RANGE, addresses: {} });
const SERVING = { ...ANNOUNCED, ciliumloadbalancerippools: [POOL] };

const READY: ResourceStatus = {
  resource: {
    urn: urnOf("K0sNode", "kw1"),
    type: "microvm:index:K0sNode",
    id: "kw1",
    inputs: { name: "kw1", role: "worker" },
    outputs: {},
  },
  observed: { status: "ready" },
  condition: "ok",
  paths: [],
  reason: "",
  warnings: [],
};

async function statusWith(lists: Lists | Error, range: string[] = RANGE, member = READY) {
  jest.spyOn(ClusterClient.prototype, "request").mockImplementation((_, { path }) => {
    if (lists instanceof Error) return Promise.reject(lists);
    const body = JSON.stringify(listIn(lists, path) ?? { items: [] });
    return Promise.resolve({ status: 200, body });
  });
  const cluster = JSON.stringify({ name: "production", members: {}, drain: {} });
  const config = parseProviderConfig({ hosts: "{}", agent: "false", cluster });
  const hosts = new StackHosts({ config, resources: [], prefix: "" }, new AbortController().signal);
  const found = { hosts: [], resources: [member] };
  return statusOf(tabulateStack(found, await hosts.observeServices(found), range));
}

const withBlog = (parts: Parameters<typeof serviceObject>[1], more: Lists = {}): Lists => ({
  ...SERVING,
  services: [...SERVING.services, serviceObject("blog", parts)],
  ...more,
});

describe("status", () => {
  test("lists each Service with its address and node", async () => {
    const { text, services, isFine } = await statusWith(SERVING);
    expect(text).toContain("SERVICE       ADDRESS      NODE\ndefault/shop  192.0.2.200  kw1\n");
    expect(services).toMatchObject([{ name: "default/shop", node: "kw1", state: "announced" }]);
    expect(isFine).toBe(true);
  });

  test("has nothing new without such a Service", async () => {
    const status = await statusWith({});
    expect(status.text).toMatch(/^Members.*\n.*\nkw1.*\n\nNothing is down or at risk.$/);
    expect(status.services).toBeUndefined();
  });

  const fixed = (loadBalancerIP: string, refusal: string) => ({
    spec: { loadBalancerIP },
    refusal,
  });
  const disabled = { ...POOL, spec: { ...POOL.spec, disabled: true } };
  const empty = { ...POOL, spec: { blocks: [] } };
  const address = "192.0.2.201";

  test.each<[string, Lists]>([
    ["pending: the range 192.0.2.200-192.0.2.201 is used up", withBlog({ refusal: "out_of_ips" })],
    ["192.0.2.9 is outside the range", withBlog(fixed("192.0.2.9", "no_pool"))],
    ["is taken by default/shop", withBlog(fixed("192.0.2.200", "already_allocated"))],
    ["no pool selects it", withBlog({ refusal: "no_pool" })],
    ["the cluster has no pool", withBlog({}, { ciliumloadbalancerippools: [empty] })],
    ["load-balancer is disabled", withBlog({}, { ciliumloadbalancerippools: [disabled] })],
    ["loadBalancerClass other", withBlog({ spec: { loadBalancerClass: "other" } })],
    ["not announced: no node holds its lease", withBlog({ address })],
    ["a ready pod", withBlog({ address, spec: { externalTrafficPolicy: "Local" } })],
    ["no CiliumL2Announcement", withBlog({ address }, { ciliuml2announcementpolicies: [] })],
  ])("has a finding in a site with a range: %s", async (cause, lists) => {
    const { text, warnings, isFine } = await statusWith(lists);
    expect(warnings).toEqual([expect.stringMatching(/^Service default\/blog is .+\n.+/)]);
    expect(text.split(cause)).toHaveLength(2);
    expect(
      withoutCommandMarks(text)
        .split("\n")
        .filter((line) => line.length > 120),
    ).toEqual([]);
    expect(isFine).toBe(false);
  });

  test("keeps its exit code without a range, and does not say that all is well", async () => {
    const services = [serviceObject("blog"), serviceObject("shop")];
    const { text, isFine } = await statusWith({ services }, []);
    expect(text).toContain("default/blog and default/shop are pending: the site has no addresses");
    expect(text).toMatch(/Set cluster.loadBalancer.range .*\n\nNo faults, but 1 note: Services$/);
    expect(isFine).toBe(true);
  });

  test.each<[string, string[], Lists]>([
    ["MetalLB", [], { ipaddresspools: [{}] }],
    ["BGP", RANGE, { ciliumbgpclusterconfigs: [{}] }],
  ])("expects no node with %s", async (_, range, more) => {
    const { text, services } = await statusWith({ services: SERVING.services, ...more }, range);
    expect(services).toMatchObject([{ node: null, state: "assigned" }]);
    expect(text).toContain("Nothing is down or at risk.");
  });

  test("says if the Services were not read, unless no member was read either", async () => {
    const refused = new Error("forbidden");
    expect((await statusWith(refused)).warnings.join()).toMatch(
      /Not read: the Services\nforbidden/,
    );
    const unread: ResourceStatus = { ...READY, observed: undefined, condition: "unread" };
    expect((await statusWith(refused, RANGE, unread)).text).not.toContain("Services");
  });
});

test("a report names a Service once for all steps, and its hash stays", () => {
  const notice = (type: string, when: string): string => {
    const services = [
      { name: "default/shop", occasions: [when] },
      { name: "default/blog", occasions: [] },
    ];
    return `${JSON.stringify({ kind: "services", urn: urnOf(type, "a"), services })}\n`;
  };
  const events = [step("K0sCluster", "a", { old: { a: 1 }, new: { a: 2 } }), END];
  const notices =
    notice("K0sCluster", "while kc1 restarts") + notice("HypervisorReboot", "while hv1 reboots");
  const { model, hash } = build(events, { notices });
  const text = formatPlanSummary(model, { hash: "" }, terminal);
  expect(text).toContain("an outage of 1 Service");
  for (const report of [text, renderPlanOverview(model)]) {
    expect(report.match(/default\/.*restarts/g)).toEqual([
      "default/shop: while hv1 reboots and while kc1 restarts",
    ]);
  }
  expect(hash).toBeDefined();
  expect(hash).toEqual(build(events).hash);
});

describe("the loss of a hypervisor", () => {
  const HOSTS = ["hv1", "hv2", "hv3"];

  /** Each hypervisor has a controller. */
  function layout(workers: string[], more: object = {}) {
    const address = (host: string, role: string) =>
      `192.0.2.${HOSTS.indexOf(host) + (role === "worker" ? 20 : 10)}`;
    const member = (host: string, role: string) => [
      `${role}-${host}`,
      { host, role, address: address(host, role) },
    ];
    const members: unknown = Object.fromEntries([
      ...HOSTS.map((host) => member(host, "controller")),
      ...workers.map((host) => member(host, "worker")),
    ]);
    return buildClusterLayout([
      ...HOSTS.map((host) => ({ urn: urnOf("Hypervisor", host), inputs: { host } })),
      { urn: urnOf("K0sCluster", "a"), inputs: { endpoint: "192.0.2.10", members, ...more } },
    ]);
  }
  const ranged = { serviceAddresses: RANGE };

  test.each<[string, string[], object, (string | undefined)[]]>([
    ["no range", ["hv2"], {}, [undefined, undefined, undefined]],
    ["one worker", ["hv2"], ranged, ["kept", "lost", "kept"]],
  ])("with %s", (_, workers, more, expected) => {
    expect(assessHostLosses(layout(workers, more)).map((row) => row.services?.addresses)).toEqual(
      expected,
    );
  });

  test("with the only controller", () => {
    const all = layout(HOSTS, ranged);
    const members = all?.members.filter((one) => one.role === "worker" || one.hypervisor === "hv1");
    const rows = assessHostLosses(all && members && { ...all, members });
    expect(rows.map((row) => row.services?.addresses)).toEqual(["lost", "kept", "kept"]);
  });

  test("names the live Services in status", () => {
    const losses = assessHostLosses(layout(["hv2"]), ["default/shop"]);
    const { text } = statusOf({ losses });
    expect(text).toContain("Without hv2, no node announces default/shop.");
  });

  test("is worse in a comment if the last worker of another hypervisor leaves", () => {
    const before = assessHostLosses(layout(HOSTS, ranged));
    const after = assessHostLosses(layout(["hv2"], ranged));
    const { head, items } = hostLossTable(worsenedHostLosses(before, after, (name) => name));
    expect(head).toContain("Without hv2, no node announces the addresses of Services.");
    expect(items[1]).toMatch(/\*\*lost\*\* \|\n$/);
  });
});

test.each(["default.shop", "default-shop"])("the lease of %s names the node", async (end) => {
  const metadata = { name: `cilium-l2announce-${end}`, namespace: "kube-system" };
  const leases = [{ metadata, spec: { holderIdentity: "kw2" } }];
  const status = await statusWith({ ...SERVING, leases });
  expect(JSON.stringify(status)).toContain('"node":"kw2","state":"announced"');
});
