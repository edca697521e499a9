import {
  parseSurveyAnswer,
  parseSurveyFacts,
  parseArpNeighbours,
} from "../../../../../src/commands/setup/init/facts";
import {
  answerOf,
  link,
  mount,
  network,
  type Changes,
} from "../../../../../dev/lab/contract/nixos/surveys";

const factsWith = (changes: Changes) => parseSurveyFacts(answerOf(1, changes));

test("lines of a shell's start-up files are no facts", () => {
  const answer = parseSurveyAnswer(
    "Welcome\nname motd\nn0 name hv1\r\nn0 hardware   {\nn0 hardware \nn0 done\n",
    "n0",
  );
  expect(Object.fromEntries(answer)).toEqual({ name: ["hv1"], hardware: ["  {", ""], done: [""] });
});

test("a host without the programs has no facts, and causes no exception", () => {
  expect(parseSurveyFacts(new Map([["links", ["ip: not found"]]]))).toMatchObject({
    ...{ isNixos: false, links: [], routes: [], memoryMiB: 0 },
    ...{ volumes: undefined, bootLoader: undefined, hardware: undefined },
  });
});

test("name servers are those that a VM can reach", () => {
  const servers = [
    "127.0.0.53",
    "::1",
    "100.100.100.100",
    "192.0.2.53",
    "fe80::1%eno1",
    "192.0.2.53",
  ];
  const resolvers = ["# nameserver 192.0.2.9", ...servers.map((ip) => `nameserver ${ip}`)];
  expect(factsWith({ resolvers: resolvers.join("\n") }).nameservers).toEqual(["192.0.2.53"]);
});

test("a wireless card is told from a wired one", () => {
  const changes = network([
    link("eno1", []),
    link("wlp2s0", []),
    link("bond0", [], { kind: "bond" }),
  ]);
  const { links } = factsWith({ ...changes, wireless: "/sys/class/net/wlp2s0/phy80211" });
  expect(links.map(({ kind }) => kind)).toEqual(["card", "wireless", "bond"]);
});

test("the dataset of a bind mount has no directory", () => {
  const { store } = factsWith({ store: mount(2, "zfs", "tank/nix[/store]", "ro,noacl") });
  expect(store).toEqual({
    source: "tank/nix",
    type: "zfs",
    options: ["ro", "noacl"],
    freeMiB: 2048,
  });
});

test.each([
  ['system.stateVersion = lib.mkDefault "23.11";\nsystem.stateVersion="23.11";', "23.11"],
  ['system.stateVersion = "23.11";\nsystem.stateVersion = "25.05";', undefined],
  ["system.stateVersion = release;", undefined],
])("the stateVersion of %j is %s", (text, version) => {
  expect(factsWith({ "state-version": text }).stateVersion).toBe(version);
});

const GRUB = "export INSTALL_BOOTLOADER='/nix/store/0000-install-grub.sh'";
test.each<[string, Changes, unknown]>([
  ["systemd-boot", { esp: "/efi" }, { kind: "systemd-boot", esp: "/efi" }],
  [
    "GRUB for BIOS, after systemd-boot",
    { installer: GRUB, "systemd-boot": "yes", grub: "grub\n2.12\nno\n/dev/sda,/dev/sdb\n/boot" },
    { kind: "grub", devices: ["/dev/sda", "/dev/sdb"] },
  ],
  [
    "GRUB for EFI",
    { installer: GRUB, grub: "grub\n2.12\nonly\n\n/boot/efi", "efi-entries": "NixOS-boot-efi" },
    { kind: "grub", devices: [], efi: { esp: "/boot/efi", isRemovable: false } },
  ],
  [
    "GRUB as a removable disk",
    { installer: GRUB, grub: "grub\n2.12\nboth\n/dev/vda\n/boot", "efi-entries": "BOOT" },
    { kind: "grub", devices: ["/dev/vda"], efi: { esp: "/boot", isRemovable: true } },
  ],
  [
    "lanzaboote",
    { installer: "INSTALL_BOOTLOADER='/nix/store/0-bootinstall'", "systemd-boot": "yes" },
    undefined,
  ],
])("the boot loader: %s", (_, changes, loader) => {
  expect(factsWith(changes).bootLoader).toEqual(loader);
});

test("a neighbour counts if it has answered ARP, also long ago", () => {
  const table = [
    { dst: "192.0.2.200", lladdr: "02:00:00:00:00:01", state: ["STALE"] },
    { dst: "192.0.2.201", state: ["FAILED"] },
  ];
  expect(parseArpNeighbours(new Map([["neighbours", [JSON.stringify(table)]]]))).toEqual([
    "192.0.2.200",
  ]);
  expect(parseArpNeighbours(new Map())).toBeUndefined();
});
