/** What init proposes for a host without a LAN. */
import { parseDocument } from "yaml";
import {
  requireManageableHost,
  hostSetupWarnings,
} from "../../../../../src/commands/setup/init/hosts";
import { assignUplinks } from "../../../../../src/commands/setup/init/lan";
import { hostLines, managedHostNixModule } from "../../../../../src/commands/setup/init/nixText";
import {
  cluster,
  oneEach,
  buildSiteProposal,
} from "../../../../../src/commands/setup/init/proposal";
import { extendSiteText, renderNewSite } from "../../../../../src/commands/setup/init/siteText";
import {
  WIFI,
  hopOf,
  hostOf,
  link,
  network,
  surveyed,
} from "../../../../../dev/lab/contract/nixos/surveys";
import { parseSiteWithWarnings } from "../../../../../src/site/load";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { hostLinks, vmHostWants } from "../../../../../components/vmInputs";
import { runHostCheck } from "../../../../../src/provider/commands/hostChecks";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { read } from "../../../../documents";
import type { NewHost } from "../../../../../src/commands/setup/init/hosts";

const CHOICES = { managesSystem: false, platform: "x86_64-linux" };
const rented = (...addresses: string[]) => network([link("eno1", addresses)], "eno1", "11.0.0.1");
const load = (text: string) => parseSiteWithWarnings(text, "/site/stacks/prod.yaml");

function siteOf(hosts: NewHost[], free: string[] = []) {
  const template = read("templates/site/stacks/prod.yaml");
  const site = { ...CHOICES, project: "shop", operatorKeys: [hopOf(1).hostKey], template };
  return renderNewSite(buildSiteProposal(hosts, cluster(hosts) ?? [], free, []), {
    ...site,
    stack: "prod",
  });
}

test.each(["11.0.0.7/26", "11.0.0.7/32"])("a host with %s gets a cluster behind NAT", (address) => {
  const { model, warnings } = load(siteOf([hostOf(1, rented(address))]));
  expect(warnings).toEqual([]);
  expect(model.cluster?.endpoint).toBe("11.0.0.7");
  expect(model.vms.map(({ ip }) => ip)).toEqual(["10.0.0.21", "10.0.0.22"]);
  expect(model.hypervisors[0]).toMatchObject({
    lacksLan: true,
    uplink: { nic: "eno1", addresses: [address], gateways: ["11.0.0.1"] },
    networks: [{ kind: "nat", forward: [{ port: 6443, to: "10.0.0.21" }] }],
  });
});

test("its modules declare the network, and put no card into a bridge", () => {
  const host = hostOf(1, rented("11.0.0.7/32", "11.0.0.8/32"));
  const { networks } = load(siteOf([host])).model.hypervisors[0] ?? {};
  const kept = hostLines({ ...host, networks }, "./microvm", undefined);
  const managed = managedHostNixModule(host, {
    gateway: undefined,
    nameservers: [],
    operatorKeys: [],
  });
  expect(kept).toContain('microvm-networks.networks."private" = { kind = "nat";');
  expect(managed).toContain('"10-eno1".address = [ "11.0.0.8/32" ]');
  expect(kept + managed).not.toContain("microvm-bridge");
});

test("the network avoids those that the host has", () => {
  const docker = link("docker0", ["10.0.0.1/23"], { kind: "bridge" });
  const host = hostOf(1, network([link("eno1", ["11.0.0.7/26"]), docker], "eno1", "11.0.0.1"));
  expect(host.uplink.nat?.cidr).toBe("10.0.2.0/24");
});

test("only one of several such hosts has members", () => {
  const both = [surveyed(1, rented("11.0.0.7/32")), surveyed(2, rented("11.0.0.8/32"))];
  const { vms } = load(siteOf(assignUplinks(both, undefined))).model;
  expect(vms.map(({ name, card }) => `${name} ${card?.network?.name}`)).toEqual([
    "kc1 private",
    "kw1 private",
    "vm1 private2",
  ]);
});

test("--add gives it a network of its own", () => {
  const text = siteOf([hostOf(1, rented("11.0.0.7/32"))]);
  const hosts = assignUplinks([surveyed(2, rented("11.0.0.8/32"))], undefined, text);
  const proposal = buildSiteProposal(hosts, oneEach(hosts, "vm"), [], []);
  const { model } = load(extendSiteText({ text, model: load(text).model }, proposal, CHOICES));
  expect(model.vms.at(-1)).toMatchObject({ hypervisor: "hv2", ip: "10.0.1.21" });
});

test("with only the resolver of Tailscale, the key of the warning sets the name servers", () => {
  const host = hostOf(1, { ...rented("11.0.0.7/32"), resolvers: "nameserver 100.100.100.100" });
  expect(hostSetupWarnings(host).join()).toContain("network.nameservers");
  const document = parseDocument(siteOf([host]));
  document.setIn(["network", "nameservers"], ["192.0.2.53"]);
  const { vms } = load(document.toString()).model;
  expect(vms.map(({ nameservers }) => nameservers)).toEqual([["192.0.2.53"], ["192.0.2.53"]]);
});

describe("a workstation on Wi-Fi", () => {
  const own = { address: "localhost" };

  test.each(["localhost", "127.0.0.1", "::1"])(
    "at %s names no card, and opens no port",
    (address) => {
      const text = siteOf([hostOf(1, WIFI, { address })]);
      const { model, warnings } = load(text);
      expect(warnings).toEqual([]);
      expect(text).not.toMatch(/wlp2s0|192\.0\.2\.11/);
      expect(model.cluster?.endpoint).toBe("172.30.0.21");
      expect(model.hypervisors).toMatchObject([{ lacksLan: true, networks: [{ forward: [] }] }]);
    },
  );

  test("lacks only its nat network for doctor and the preview", () => {
    const { hypervisors, vms } = load(siteOf([hostOf(1, WIFI, own)])).model;
    const findings = (isSwitched: boolean) =>
      hypervisors.flatMap((host) => {
        const lines = [
          ...["interfaces\t lo wlp2s0", "address\twlp2s0\t10.0.0.7/24"],
          `networks\t${JSON.stringify(isSwitched ? host.networks : [])}`,
        ];
        const facts = parseHostFacts("hv1", [...lines, ...healthyFacts()], 1);
        const required = {
          ...hostLinks(host),
          shared: true,
          own: vms.map(vmHostWants),
          others: [],
        };
        return runHostCheck("bridge", facts, { ...required, host: "hv1" }, false);
      });
    expect(findings(false)).toMatchObject([{ what: "the host has no network private" }]);
    expect(findings(true)).toEqual([]);
  });

  test("keeps its resolver", () => {
    const lines = (resolvers: string): string =>
      hostLines(hostOf(1, { ...WIFI, resolvers }, own), "./microvm", undefined);
    expect(lines("nameserver 192.0.2.1")).toMatch(/resolved.enable = .* false/);
    expect(lines("nameserver 127.0.0.53\nnameserver 192.0.2.1")).not.toContain("resolved");
  });

  test("may be in a VPN", () => {
    const routes = JSON.stringify(["tun0", "wlp2s0"].map((dev) => ({ dst: "default", dev })));
    expect(hostOf(1, { ...WIFI, routes }, own).uplink.link.name).toBe("wlp2s0");
  });

  test("is refused beside other hosts, behind a jump host, and with --manage-system", () => {
    const host = surveyed(1, WIFI, own);
    expect(() => assignUplinks([host, surveyed(2)], undefined)).toThrow("Wi-Fi");
    expect(() => assignUplinks([host], undefined, "flake: ..")).toThrow("Wi-Fi");
    expect(() => hostOf(1, WIFI, { ...own, jump: hopOf(2) })).toThrow("Wi-Fi");
    expect(() => requireManageableHost(hostOf(1, WIFI, own))).toThrow("Wi-Fi");
  });
});
