/** The module microvm-bridge: the bridge of a hypervisor. */
import { evaluate } from "../nix";

describe("microvm-bridge", () => {
  test("a bridge with the card and the VMs' ports, which have no addresses of their own", () => {
    const found = evaluate(`let c = t.bridge [ { microvm-bridge = {
      enable = true; physicalNic = "eno1"; mtu = 9000;
      address = "192.0.2.11/24"; gateway = "192.0.2.1";
    }; } ]; in {
      failing = t.failing c;
      inherit (c.systemd.network) netdevs networks;
      stopIfChanged = c.systemd.services.systemd-networkd.stopIfChanged;
    }`);
    const none = {
      ...{ address: [], gateway: [], dns: [], routes: [], vlan: [] },
      ...{ addresses: [], ipv6Prefixes: [], dhcpV4Config: {} },
    };
    const netdevConfig = { Name: "br0", Kind: "bridge", MTUBytes: "9000" };
    expect(found).toEqual({
      failing: [],
      netdevs: { "10-br0": { netdevConfig, bondConfig: {}, vlanConfig: {} } },
      networks: {
        "10-br0": {
          matchConfig: { Name: "br0" },
          networkConfig: { DHCP: "no", ConfigureWithoutCarrier: true, KeepConfiguration: "no" },
          linkConfig: { RequiredForOnline: "no-carrier", MTUBytes: "9000" },
          ...none,
          address: ["192.0.2.11/24"],
          gateway: ["192.0.2.1"],
        },
        "10-eno1": {
          matchConfig: { Name: "eno1" },
          networkConfig: { Bridge: "br0", KeepConfiguration: "no" },
          linkConfig: { RequiredForOnline: "no", MTUBytes: "9000" },
          ...none,
        },
        "10-microvm-ports": {
          matchConfig: { Name: "vm-*" },
          networkConfig: { Bridge: "br0", KeepConfiguration: "no" },
          linkConfig: { RequiredForOnline: "no", MTUBytes: "9000" },
          ...none,
        },
      },
      stopIfChanged: false,
    });
  });

  test("takes over what NixOS puts into its own units, which networkd ignores", () => {
    const found = evaluate(`let c = t.bridge [ {
      microvm-bridge = { enable = true; physicalNic = "eno1"; address = "192.0.2.11/24"; };
      systemd.network.networks = {
        "40-br0" = {
          address = [ "2001:db8::11/64" ];
          routes = [ { Gateway = "192.0.2.1"; } ];
          vlan = [ "guests" ];
        };
        "40-eno1" = { address = [ "192.0.2.10/24" ]; vlan = [ "storage" ]; };
      };
    } ]; in { inherit (c.systemd.network.networks) "10-br0" "10-eno1"; }`);
    expect(found).toMatchObject({
      "10-br0": {
        address: ["192.0.2.11/24", "2001:db8::11/64"],
        routes: [{ Gateway: "192.0.2.1" }],
        vlan: ["guests"],
      },
      // A port has no address.
      "10-eno1": { address: [], vlan: ["storage"] },
    });
  });

  test("has a second address while the host moves to it", () => {
    const found = evaluate(`(t.bridge [ {
      microvm-bridge = { enable = true; physicalNic = "eno1"; address = "192.0.2.11/24"; };
      systemd.network.networks."10-br0".address = [ "192.0.2.12/24" ];
    } ]).systemd.network.networks."10-br0".address`);
    expect(found).toEqual(expect.arrayContaining(["192.0.2.11/24", "192.0.2.12/24"]));
  });

  describe("the other cards", () => {
    const bridge = (options: string) =>
      evaluate(`let c = t.bridge [ {
          microvm-bridge = { enable = true; physicalNic = "eno1"; };
        } { ${options} } ]; in {
          inherit (c.networking) useDHCP;
          inherit (c.networking.dhcpcd) denyInterfaces;
          inherit (c.systemd.network.networks."10-br0".linkConfig) RequiredForOnline;
        }`);

    test("keep the default of NixOS: DHCP, which the bridge and its ports do not use", () => {
      expect(bridge("networking.useNetworkd = false;")).toEqual({
        useDHCP: true,
        denyInterfaces: ["eno1", "br0", "vm-*"],
        RequiredForOnline: "no-carrier",
      });
    });

    test.each([
      ["DHCP on the other cards", "", "routable"],
      ["no DHCP", "networking.useDHCP = false;", "no-carrier"],
      ["an address of its own", 'microvm-bridge.address = "192.0.2.11/24";', "no-carrier"],
    ])("with %s, the bridge is online when it is %s", (_, options, state) => {
      expect(bridge(options)).toMatchObject({ RequiredForOnline: state });
    });
  });

  describe("NetworkManager", () => {
    const failing = (options: string) =>
      evaluate(`t.failing (t.bridge [ {
        microvm-bridge = { enable = true; physicalNic = "eno1"; };
        networking.networkmanager = { enable = true; ${options} };
      } ])`);

    test("is refused, with the names of the interfaces that it must not manage", () => {
      expect(failing("")).toEqual([
        "microvm-bridge: NetworkManager would reconfigure the bridge and its ports; set " +
          "networking.networkmanager.enable = false, or add " +
          '"interface-name:eno1" "interface-name:br0" "interface-name:vm-*" to ' +
          "networking.networkmanager.unmanaged.",
      ]);
      expect(failing('unmanaged = [ "interface-name:br0" "interface-name:eno1" ];')).toEqual([
        expect.stringContaining('add "interface-name:vm-*" to'),
      ]);
    });

    test("is accepted if it does not manage the bridge and its ports", () => {
      const all = ["eno1", "br0", "vm-*"].map((name) => `"interface-name:${name}"`).join(" ");
      expect(failing(`unmanaged = [ ${all} ];`)).toEqual([]);
    });
  });

  describe("a host without a default route", () => {
    const warnings = (options: string) =>
      evaluate(`(t.bridge [ {
        microvm-bridge = { enable = true; physicalNic = "eno1"; address = "192.0.2.11/24"; };
      } { ${options} } ]).warnings`);

    test.each([
      ["no route", ""],
      ["only a route of the card", 'systemd.network.networks."40-eno1".gateway = [ "192.0.2.1" ];'],
      ["only DHCP on the bridge", 'systemd.network.networks."40-br0".networkConfig.DHCP = "yes";'],
    ])("causes a warning with %s", (_, options) => {
      expect(warnings(options)).toEqual([expect.stringContaining("set microvm-bridge.gateway")]);
    });

    test.each([
      ["the bridge has a gateway", 'microvm-bridge.gateway = "192.0.2.1";'],
      [
        "networking.defaultGateway uses the bridge",
        'systemd.network.networks."40-br0".routes = [ { Gateway = "192.0.2.1"; } ];',
      ],
      ["another card has one", 'systemd.network.networks.wan.gateway = [ "198.51.100.1" ];'],
      [
        "the other cards use DHCP, which is the default",
        'systemd.network.networks."99-ethernet-default-dhcp".networkConfig.DHCP = "yes";',
      ],
      ["networkd does not configure the other cards", "networking.useNetworkd = false;"],
    ])("causes none if %s", (_, options) => {
      expect(warnings(options)).toEqual([]);
    });
  });

  test("keeps the routing rules of other programs", () => {
    const found = evaluate(`(t.bridge [ {
      microvm-bridge = { enable = true; physicalNic = "eno1"; };
    } ]).systemd.network.config.networkConfig`);
    expect(found).toEqual({ ManageForeignRoutingPolicyRules: false });
  });

  describe("a networkd unit of the host", () => {
    const failing = (name: string, settings: string): unknown =>
      evaluate(`t.failing (t.bridge [ {
        microvm-bridge = { enable = true; physicalNic = "eno1"; };
        systemd.network.networks."${name}" = { ${settings} };
      } ])`);

    test.each([
      ["10-eno1", 'address = [ "192.0.2.11/24" ];'],
      ["10-eno1", 'networkConfig.Address = "192.0.2.11/24";'],
      ["05-lan", 'matchConfig.Name = "eno1";'],
      ["05-lan", 'matchConfig.Name = [ "eth0" "en*" ];'],
      ["05-lan", 'matchConfig.Name = "!wl* lo";'],
      ["05-lan", 'matchConfig.Name = "eno[!2]";'],
      ["10-eno1-lan", 'matchConfig.Type = "ether";'],
    ])("%s with %s is refused", (name, settings) => {
      expect(failing(name, settings)).toEqual([
        expect.stringMatching(`eno1 .* port of br0.*"${name}".*; remove`),
      ]);
    });

    test.each([
      ["10-eno1", 'linkConfig.MTUBytes = "9000";'],
      ["20-lan", 'matchConfig.Name = "eno1";'],
      ["05-lan", 'matchConfig.Name = "eno1"; networkConfig.Bridge = "br0";'],
      ["05-wan", 'matchConfig.Name = "eno10";'],
      ["05-wan", 'matchConfig.Name = "!eno1";'],
      ["05-wan", 'matchConfig = { Name = "en*"; MACAddress = "02:00:00:00:00:02"; };'],
    ])("%s with %s is accepted", (name, settings) => {
      expect(failing(name, settings)).toEqual([]);
    });
  });

  test("does nothing unless it is enabled", () => {
    expect(evaluate("(t.bridge [ ]).systemd.network.netdevs")).toEqual({});
  });

  test("reports all errors together", () => {
    const failing = evaluate(
      `t.failing (t.bridge [ {
        microvm-bridge = { enable = true; gateway = "192.0.2.1"; };
        networking.bridges.br0 = { };
      } ])`,
    );
    expect(failing).toEqual([
      expect.stringContaining("set microvm-bridge.physicalNic"),
      expect.stringContaining("set microvm-bridge.address"),
      expect.stringContaining("networking.bridges also defines br0"),
    ]);
  });
});
