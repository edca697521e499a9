import fc from "fast-check";
import {
  chooseHostName,
  requireUsableHost,
  requireManageableHost,
  hostSetupWarnings,
  zfsAclCommands,
} from "../../../../../src/commands/setup/init/hosts";
import {
  candidateAddresses,
  assignUplinks,
  parseIPv4Range,
} from "../../../../../src/commands/setup/init/lan";
import {
  cluster,
  oneEach,
  buildSiteProposal,
  roomOf,
} from "../../../../../src/commands/setup/init/proposal";
import {
  hostOf,
  link,
  memory,
  mount,
  network,
  surveyed,
  type Changes,
} from "../../../../../dev/lab/contract/nixos/surveys";

const LAN = ["192.0.2.11/24"];
const PUBLIC = network([link("eno1", ["11.0.0.7/26"])], "eno1", "11.0.0.1");
const DOCKER = [
  link("docker0", ["172.17.0.1/16"], { kind: "bridge" }),
  link("veth1", [], { kind: "veth", master: "docker0" }),
];

test.each([24, 32, 48, 64])("a second stack leaves the first room to grow in %i GiB", (gib) => {
  const hosts = [1, 2].map((number) => hostOf(number, memory(gib)));
  const claim = (stack: string): number[] => {
    for (const { host, kind, memoryMiB } of cluster(hosts) ?? []) {
      const { tenancies } = host.facts;
      const claimed = new Map(tenancies.memoryMiB).set(`${stack}-${kind}`, memoryMiB);
      host.facts = {
        ...host.facts,
        tenancies: { ...tenancies, stacks: [stack], memoryMiB: claimed },
      };
    }
    return hosts.map(({ facts }) => roomOf(facts).memoryMiB);
  };
  const [afterProd, afterStaging] = [claim("prod"), claim("staging")];
  for (const [index, left] of afterStaging.entries()) {
    expect(left).toBeGreaterThanOrEqual((afterProd[index] ?? 0) / 4);
  }
});

describe("the uplink", () => {
  test.each<[string, Changes, string, string]>([
    ["a card", network([...DOCKER, link("eno1", LAN)]), "eno1", "br0"],
    ["a VLAN", network([link("lan", LAN, { kind: "vlan" })], "lan"), "lan", "br0"],
    [
      "a bridge",
      network(
        [
          link("lan", LAN, { kind: "bridge" }),
          link("vm-a", [], { kind: "tun", master: "lan" }),
          link("bond0", [], { kind: "bond", master: "lan" }),
        ],
        "lan",
      ),
      "bond0",
      "lan",
    ],
    [
      "beside another br0",
      network([link("br0", [], { kind: "bridge" }), link("eno1", LAN)]),
      "eno1",
      "br1",
    ],
    [
      "the default route's",
      network([link("eno1", ["10.0.0.5/24"]), link("eno2", LAN)], "eno2"),
      "eno2",
      "br0",
    ],
    [
      "the private card of a public host",
      network([link("eno1", ["11.0.0.7/26"]), link("eno2", LAN)], "eno1", "11.0.0.1"),
      "eno2",
      "br0",
    ],
  ])("%s", (_, changes, nic, bridge) => {
    expect(hostOf(1, changes).uplink).toMatchObject({
      nic: { name: nic },
      bridge,
      address: { ip: "192.0.2.11" },
    });
  });

  test.each<[Changes, RegExp]>([
    [{ wireless: "/sys/class/net/eno1/wireless" }, /hv1 .* on eno1 is Wi-Fi/],
    [network([link("eno1", ["11.0.0.7/26"])], "eno2"), /11.0.0.7\/26 on eno1 is public/],
    [network([link("eno1", ["10.0.0.2/32"])], "eno2"), /leaves no address/],
    [
      network([...DOCKER, link("wg0", LAN, { kind: "wireguard" })]),
      /docker0 has no wired card.*wg0/,
    ],
    [network([link("eno1", ["2001:db8::1/64"])]), /no IPv4 address/],
  ])("is refused: %#", (changes, reason) => {
    expect(() => hostOf(1, changes)).toThrow(reason);
  });

  test("is public if the user names addresses there", () => {
    const range = parseIPv4Range("11.0.0.61-11.0.0.63");
    const found = assignUplinks([surveyed(1, PUBLIC)], range).map(({ uplink }) =>
      candidateAddresses(uplink, range),
    );
    expect(found).toEqual([["11.0.0.61", "11.0.0.62"]]);
    expect(() => assignUplinks([surveyed(1)], range)).toThrow(/not in the network of --addresses/);
  });

  test("is in the LAN that all hosts have", () => {
    const both = surveyed(1, network([link("eno1", LAN), link("eno2", ["10.0.0.1/24"])]));
    const other = surveyed(2, network([link("eno1", ["10.0.0.2/24"])], "eno1", "10.0.0.1"));
    expect(assignUplinks([both, other], undefined).map(({ uplink }) => uplink.nic.name)).toEqual([
      "eno2",
      "eno1",
    ]);
    expect(() => assignUplinks([surveyed(1), other], undefined)).toThrow(
      /hv1 is in 192.0.2.0\/24, hv2 is in 10.0.0.0\/24/,
    );
  });

  test("has candidates near the host, also in a large network", () => {
    const { uplink } = hostOf(1, network([link("eno1", ["10.1.7.5/8"])], "eno1", "10.0.0.1"));
    expect(candidateAddresses(uplink, undefined).slice(0, 2)).toEqual(["10.1.7.200", "10.1.7.201"]);
  });
});

test.each([
  ["Big_Box.example.org", "big-box"],
  ["nixos", "hv2"],
  ["nas", "hv2"],
  ["10", "hv2"],
  ["new-hardware", "hv2"],
])("the host %s gets the name %s", (hostName, name) => {
  expect(chooseHostName(hostName, ["nas", "hv1"])).toBe(name);
});

test.each<[Changes, RegExp]>([
  [{ nixos: undefined }, /does not run NixOS/],
  [{ platform: "riscv64" }, /riscv64-linux is not supported/],
  [{ volumes: mount(8, "tmpfs") }, /a reboot would erase/],
  [{ sshd: "allowtcpforwarding no" }, /forwards no connections/],
])("%j is no hypervisor", (changes, reason) => {
  const { hop, facts } = surveyed(1, changes);
  expect(() => requireUsableHost(hop, facts)).toThrow(reason);
});

test.each<[Changes, RegExp]>([
  [{ installer: "limine" }, /boot loader/],
  [{ hardware: undefined }, /no hardware configuration/],
  [{ devices: "part sda2 crypto_LUKS\ncrypt root LVM2_member" }, /not unlock the disk root/],
  [{ "state-version": undefined }, /stateVersion/],
  [{ authorized: undefined }, /keys of root/],
  [{ "host-key": "/run/secrets/key ssh-ed25519 AAAA" }, /creates \/run\/secrets\/key/],
  [network([link("bond0", LAN, { kind: "bond" })], "bond0"), /bond0 is a bond/],
  [
    network([link("eno1", ["11.0.0.7/26"]), link("eno2", LAN)], "eno1", "11.0.0.1"),
    /depends on eno1/,
  ],
  [
    {
      ...network([link("eno1", LAN), link("tailscale0", ["100.64.0.1/32"], { kind: "tun" })]),
      connection: "100.64.0.2 50000 100.64.0.1 22",
    },
    /depends on tailscale0/,
  ],
])("a system that would not boot or would lock us out is refused: %#", (changes, reason) => {
  expect(() => requireManageableHost(hostOf(1, changes))).toThrow(reason);
});

test("a system keeps its disks, also encrypted ones, but not the mounts of containers", () => {
  const entry = (place: string, device: string, type: string): string =>
    `  fileSystems."${place}" =\n    { device = "${device}";\n` +
    `      fsType = "${type}";\n    };\n\n`;
  const disks = [
    entry("/", "/dev/disk/by-uuid/1", "ext4"),
    '  boot.initrd.luks.devices."root".device = "/dev/disk/by-uuid/2";\n\n',
    entry("/var/lib/docker", "tank/docker", "zfs"),
    entry("/var/lib/docker/volumes", "/dev/disk/by-uuid/3", "xfs"),
  ];
  const containers = [
    entry("/var/lib/docker/overlay2/1f/merged", "overlay", "overlay"),
    entry("/var/lib/containers/storage/overlay", "/var/lib/containers/storage/overlay", "none"),
    entry("/var/lib/kubelet/pods/1/volumes/a", "/dev/disk/by-uuid/4", "ext4"),
  ];
  const file = (entries: string[]): string => `{\n${entries.join("")}  swapDevices = [ ];\n}`;
  const hardware = file(disks.flatMap((disk, index) => [disk, containers[index] ?? ""]));
  const host = hostOf(1, {
    hardware,
    unlocks: "root /dev/sda2 - ",
    devices: "crypt root ext4\ncrypt paging swap",
  });
  expect(host.facts.hardware).toBe(`${file(disks)}\n`);
  expect(() => requireManageableHost(host)).not.toThrow();
});

test("a plain host has no warnings; DHCP, missing KVM and ZFS without ACLs have one each", () => {
  expect(hostSetupWarnings(hostOf(1))).toEqual([]);
  const host = hostOf(1, {
    ...network([link("eno1", LAN, { isDynamic: true })]),
    ...{ kvm: undefined, store: mount(9, "zfs", "tank/n x", "ro,noacl") },
    volumes: mount(99, "zfs", "tank/var", "rw,posixacl"),
  });
  expect(hostSetupWarnings(host)).toEqual([
    expect.stringContaining("no KVM"),
    expect.stringContaining("from DHCP"),
  ]);
  expect(zfsAclCommands(host.facts)).toEqual(["zfs set acltype=posixacl xattr=sa 'tank/n x'"]);
});

describe("the cluster", () => {
  const layout = (...memoryGiB: number[]): string | undefined => {
    const hosts = memoryGiB.map((size, index) => hostOf(index + 1, memory(size)));
    const vms = cluster(hosts);
    return (
      vms &&
      buildSiteProposal(hosts, vms, [], [])
        .vms.map(({ name, host }) => `${name}@${host.name}`)
        .join(" ")
    );
  };

  test.each<[number[], string | undefined]>([
    [[4], "kc1@hv1 kw1@hv1"],
    [[32, 32], "kc1@hv1 kw1@hv1 kw2@hv2"],
    [[32, 32, 32, 32], "kc1@hv1 kc2@hv2 kc3@hv3 kw1@hv1 kw2@hv2 kw3@hv3 kw4@hv4"],
    [[32, 3, 32], "kc1@hv1 kc2@hv2 kc3@hv3 kw1@hv1 kw2@hv3"],
    [[32, 2, 32], "kc1@hv1 kw1@hv1 kw2@hv3"],
    [[6, 2, 6], "kc1@hv1 kc2@hv2 kc3@hv3 kw1@hv1 kw2@hv3"],
    [[3, 3, 3], "kc1@hv1 kw1@hv2 kw2@hv3"],
    [[3, 2], "kc1@hv2 kw1@hv1"],
    [[3], undefined],
  ])("on hosts with %j GiB is %s", (sizes, expected) => {
    expect(layout(...sizes)).toBe(expected);
  });

  test.each([[[5]], [[6]], [[9]], [[10]], [[4, 16]], [[12]], [[2, 16]]])(
    "on hosts with %j GiB has no controller of 1 GiB",
    (sizes) => {
      const vms = cluster(sizes.map((size, index) => hostOf(index + 1, memory(size)))) ?? [];
      expect(vms.filter(({ kind }) => kind === "controller")).toHaveLength(1);
      expect(vms.find(({ kind }) => kind === "controller")?.memoryMiB).toBeGreaterThan(1024);
    },
  );

  test.each([7, 7.7, 8, 9, 10, 12])("on a host with %d GiB has room for the add-ons", (size) => {
    const worker = cluster([hostOf(1, memory(size))])?.find(({ kind }) => kind === "worker");
    expect(worker?.memoryMiB).toBeGreaterThanOrEqual(3072);
  });

  test("has a controller of 1 GiB only on the host that needs the rest for its worker", () => {
    const hosts = [3.5, 5, 5].map((size, index) => hostOf(index + 1, memory(size)));
    const controllers = cluster(hosts)?.filter(({ kind }) => kind === "controller");
    expect(controllers?.map(({ memoryMiB }) => memoryMiB)).toEqual([1024, 1536, 1536]);
  });

  test.each([
    ["ceph", 1920],
    ["local", 1536],
  ] as const)("with %s storage has no controller below %d MiB", (storage, least) => {
    const hosts = [16, 16, 6].map((size, index) => hostOf(index + 1, memory(size)));
    const controllers = (cluster(hosts, storage) ?? []).filter(({ kind }) => kind === "controller");
    expect(Math.min(...controllers.map(({ memoryMiB }) => memoryMiB))).toBe(least);
  });

  test("fits each host, and leaves it the memory that it uses", () => {
    const host = fc.tuple(
      fc.integer({ min: 1, max: 80 }),
      fc.integer({ min: 1, max: 8 }),
      fc.nat(300),
    );
    const property = fc.property(fc.array(host, { minLength: 1, maxLength: 5 }), (sizes) => {
      const hosts = sizes.map(([total, eighths, disk], index) =>
        hostOf(index + 1, { ...memory(total, (total * eighths) / 8), volumes: mount(disk) }),
      );
      const vms = cluster(hosts) ?? [];
      const allowsCeph = vms.some((vm) => vm.kind === "worker" && vm.memoryMiB >= 6144);
      for (const { host: one, memoryMiB } of vms) {
        expect(memoryMiB).toBeGreaterThanOrEqual(allowsCeph ? 1536 : 1024);
        const sum = (key: "memoryMiB" | "diskMiB"): number =>
          vms.filter((vm) => vm.host === one).reduce((all, vm) => all + vm[key], 0);
        expect(sum("memoryMiB")).toBeLessThanOrEqual(roomOf(one.facts).memoryMiB);
        expect(sum("memoryMiB")).toBeLessThan(one.facts.availableMiB);
        expect(sum("diskMiB")).toBeLessThanOrEqual((one.facts.volumes?.freeMiB ?? 0) * 0.8);
      }
    });
    fc.assert(property, { seed: Number(process.env["MODEL_SEED"] ?? 1), numRuns: 60 });
  });
});

test("VMs take no name that a host or the site has, and a full disk is refused", () => {
  const hosts = [hostOf(1, { vms: "vm1" })];
  expect(
    buildSiteProposal(hosts, oneEach(hosts, "vm"), ["192.0.2.200"], ["vm2"]).vms,
  ).toMatchObject([{ name: "vm3", ip: "192.0.2.200" }]);
  expect(() => oneEach([hostOf(1, { volumes: mount(5) })], "vm")).toThrow(/hv1 can spare .* 0 GiB/);
});
