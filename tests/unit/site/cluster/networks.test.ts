/** A cluster behind NAT, across networks, and with both families. */
import { siteWith, testOneFault } from "../network/site";

const CLUSTER = {
  cluster: { name: "prod", k0sVersion: "1.36" },
  gitops: { seeds: { cilium: { skip: true } } },
};
const BEHIND_NAT = { ...CLUSTER, "vms.kc1.role": "controller+worker" };
const worker = (hypervisor: string, network: string, ip: string) => ({
  "vms.kw1": { hypervisor, network, ip, profile: "small", role: "worker" },
});
const OTHER = { "networks.other": { kind: "nat", cidr: "10.1.0.0/24" } };

describe("behind NAT", () => {
  test("the endpoint is the host that forwards the port of the API", () => {
    const { model, warnings } = siteWith(BEHIND_NAT);
    expect(model.cluster?.endpoint).toBe("203.0.113.5");
    expect(warnings).toEqual([]);
  });

  test("a forwarded virtual IP stays in the certificate", () => {
    const { model } = siteWith({
      ...BEHIND_NAT,
      "cluster.api": { virtualIp: "10.0.0.20" },
      "networks.private.forward": [{ port: 6443, to: "10.0.0.20" }],
    });
    expect(model.cluster).toMatchObject({ endpoint: "203.0.113.5", sans: ["10.0.0.20"] });
  });

  test("without the port, a warning names it", () => {
    const { warnings } = siteWith({ ...BEHIND_NAT, "networks.private.forward": undefined });
    expect(warnings.map(({ remedy }) => remedy)).toEqual([
      "add { port: 6443, to: kc1 } to networks.private.forward",
    ]);
  });

  test("members of two networks that admit each other are accepted", () => {
    const open = {
      "networks.other.allowFrom": ["private"],
      "networks.private.allowFrom": ["other"],
    };
    const site = siteWith({
      ...BEHIND_NAT,
      ...OTHER,
      ...open,
      ...worker("hv1", "other", "10.1.0.5"),
    });
    expect(site.warnings).toEqual([]);
  });

  testOneFault(
    [
      [{ "vms.old.role": "worker" }, "kc1 and old cannot reach each other: only one of them"],
      [worker("hv2", "private", "10.0.0.31"), "a nat network ends at its hypervisor"],
      [{ ...OTHER, ...worker("hv1", "other", "10.1.0.5") }, "their nat networks are isolated"],
      [{ "cluster.nodeLocalLoadBalancing": false }, "would use the port 8132 and 9443 of hv1"],
      [{ "cluster.network": { pods: "10.0.0.0/16" } }, "overlaps the network of kc1"],
      [
        {
          "hypervisors.hv1.address": "alias",
          "hypervisors.hv1.hostIp": "dhcp",
          "hypervisors.hv1.gateway": undefined,
        },
        "cluster.api.endpoint: is missing, and the site has no IPv4 address or DNS name of hv1",
      ],
    ],
    BEHIND_NAT,
  );
});

const IN_VLAN = { ...CLUSTER, "vms.web.role": "controller+worker" };

describe("across networks", () => {
  const ROUTED = {
    "networks.public": { kind: "routed" },
    ...worker("hv2", "public", "203.0.113.9"),
  };

  test("a host with an address in the VLAN connects a routed member", () => {
    const own = { "hypervisors.hv2.networks.servers.hostIp": "198.51.100.12" };
    expect(siteWith({ ...IN_VLAN, ...ROUTED, ...own }).warnings).toEqual([]);
  });

  test("gateways connect the members", () => {
    expect(siteWith({ ...IN_VLAN, "vms.old.role": "worker" }).warnings).toEqual([]);
  });

  testOneFault(
    [
      [{ "vms.old.role": "worker", "networks.servers.gateway": undefined }, "web has no gateway"],
      [ROUTED, "servers.hostIp: the members kw1 and web cannot reach each other"],
      [
        {
          "networks.twin": { kind: "vlan", id: 21, cidr: "198.51.100.0/24" },
          ...worker("hv2", "twin", "198.51.100.31"),
        },
        "their VLANs have the same addresses",
      ],
      [
        {
          "networks.public": { kind: "routed" },
          "vms.web.network": "public",
          "cluster.api": { virtualIp: "198.51.100.20" },
        },
        "VRRP requires a bridge",
      ],
    ],
    IN_VLAN,
  );
});

describe("dual-stack", () => {
  const network = {
    pods: ["10.244.0.0/16", "FD00:10:244::/56"],
    services: ["10.96.0.0/12", "fd00:10:96::/108"],
  };
  const DUAL = { ...IN_VLAN, "cluster.network": network };
  const pods = (ipv6: string) => ({ "cluster.network.pods": ["10.244.0.0/16", ipv6] });

  test("the model has both families", () => {
    expect(siteWith(DUAL).model.cluster).toMatchObject({
      podNetwork: "10.244.0.0/16",
      dualStack: { podNetwork: "fd00:10:244::/56", serviceNetwork: "fd00:10:96::/108" },
    });
    expect(siteWith(IN_VLAN).model.cluster).not.toHaveProperty("dualStack");
  });

  testOneFault(
    [
      [{ "cluster.network.services": undefined }, "requires IPv6 for pods and for services"],
      [{ "cluster.network.pods": "fd00:10:244::/56" }, "only IPv6 is not supported"],
      [pods("fd00:10:244::1/56"), "write fd00:10:244::/56"],
      [pods("fd00:10:244::/120"), "use /48 to /112"],
      [pods("2001:db8:20::/56"), "overlaps 2001:db8:20::/64"],
      [pods("fd00:10:96::/56"), "fd00:10:96::/108 overlaps fd00:10:96::/56"],
      [{ "vms.web.ip": "198.51.100.30" }, "requires an IPv6 address too"],
      [
        {
          "vms.web.ip": "2001:db8:20::30",
          "hypervisors.hv2.networks.servers.hostIp": "2001:db8:20::12",
        },
        "a member of the cluster requires an IPv4 address",
      ],
    ],
    DUAL,
  );
});
