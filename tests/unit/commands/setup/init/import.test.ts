/** `init --from-inventory` from its arguments to its files. The script reads a sandbox. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { delimiter, dirname } from "node:path";
import { rootCertificates } from "node:tls";
import { X509Certificate } from "node:crypto";
import { parse } from "yaml";
import { Ansible } from "../../../../../dev/bench/ansible";
import { parseSurveyAnswer, type SurveyAnswer } from "../../../../../src/commands/setup/init/facts";
import type { Hop } from "../../../../../src/commands/setup/init/ssh";
import { OPERATOR_KEY, answerOf, hopOf } from "../../../../../dev/lab/contract/nixos/surveys";
import { link, network, type Changes } from "../../../../../dev/lab/contract/nixos/surveys";
import { loadSiteWithWarnings } from "../../../../../src/site/load";
import { NONCE, Sandbox } from "../../../../scripts/sandbox";
import { writeSetUpPrograms } from "../../../../setUpPrograms";
import { run } from "../../../cli/standIns";
import { soakDescribe } from "../../../../selection";

const [CA = ""] = rootCertificates;
const SECRET = "hunter2";
let ansible: Ansible;
let box: Sandbox;
let refusesLogin = false;
let facts: Changes = {};

jest.mock("../../../../../src/commands/setup/init/ssh", () => ({
  toSshDestination: (destination: string) => destination,
  resolveHop: (destination: string) => Promise.resolve(hopOf(1, { destination })),
  sshHopToGuest: (hop: Hop) => hop,
  runSurvey(_: Hop, parameters: Record<string, string>, name = "survey"): Promise<SurveyAnswer> {
    if (name === "survey") return Promise.resolve(answerOf(1, facts));
    if (name === "survey-cluster") {
      if (refusesLogin) return Promise.reject(new Error("Permission denied"));
      return Promise.resolve(new Map([["ca", CA.split("\n")]]));
    }
    const images = box.moved(parameters["images"] ?? "");
    const output = box.ask([name], { ...parameters, images });
    return Promise.resolve(parseSurveyAnswer(box.movedBack(output), NONCE));
  },
}));

/** Shortened from what microvm.nix writes. */
const qemu = (mac: string): string =>
  `exec -a "microvm@x" /nix/store/0-qemu/bin/qemu-system-x86_64 -name x -m 16384M -smp 4 ` +
  `-append 'console=ttyS0 -m 1' -drive 'id=vda,format=raw,file=var.img,if=none,read-only=off' ` +
  `-drive 'id=vdb,format=raw,file=ceph.img,if=none,read-only=off' -netdev 'bridge,id=a,br=br0' ` +
  `-device 'virtio-net-pci,netdev=a,mac=${mac},romfile=' \${runtime_args:-}`;
const cloudHypervisor = (mac: string): string =>
  `exec -a "microvm@x" /nix/store/0-ch/bin/cloud-hypervisor --cpus 'boot=2' --watchdog ` +
  `--memory 'shared=on,size=1536M' --platform '' --vsock 'cid=7,socket=notify.vsock' --disk ` +
  `'path=/nix/store/0-disk.erofs,readonly=on' 'direct=off,path=var.img,readonly=off' ` +
  `--net 'mac=${mac},num_queues=4,tap=vm-1' --device path=/sys/bus/pci/devices/0`;

function put(path: string, text: string): void {
  fs.mkdirSync(dirname(box.path(path)), { recursive: true });
  box.write(path, text);
}

/** As the playbooks leave it. An image starts with its type. */
function install(name: string, number: number, k0s?: string, command = qemu): void {
  const [directory, runner] = [`microvms/${name}`, `store/${name}`];
  const etc = `${runner}/share/microvm/system/etc`;
  put(`${runner}/bin/microvm-run`, `set -e\n${command(`02:00:00:00:00:${number}`)}\n`);
  put(`${runner}/share/microvm/virtiofs/etc/source`, "share/etc\n");
  put(`${runner}/share/microvm/virtiofs/ro-store/source`, "/nix/store\n");
  put(`${etc}/hostname`, `${name}\n`);
  put(
    `${etc}/fstab`,
    `# generated\n/dev/vd${command === qemu ? "a" : "b"} /var ext4 defaults 0 2\n`,
  );
  put(`${etc}/systemd/network/40-eth0.network`, `[Network]\nAddress=192.0.2.${number}/24\n`);
  put(`${etc}/systemd/resolved.conf`, "[Resolve]\nDNS=192.0.2.53 ::1 192.0.2.54\n");
  if (k0s !== undefined) {
    put(`${etc}/systemd/system/k0s.service`, `ExecStart=/nix/store/0-k0s-${k0s}\n`);
    const network = {
      podCIDR: "10.42.0.0/16",
      nodeLocalLoadBalancing: { enabled: true },
      controlPlaneLoadBalancing: {
        enabled: true,
        keepalived: { vrrpInstances: [{ virtualIPs: ["192.0.2.9/24"], authPass: SECRET }] },
      },
    };
    put(`${etc}/k0s/k0s.yaml`, JSON.stringify({ metadata: { name: "demo" }, spec: { network } }));
  }
  put(`${directory}/share/etc/ssh/ssh_host_ed25519_key.pub`, OPERATOR_KEY);
  for (const [image, type] of Object.entries({ var: "ext4", ceph: "ceph_bluestore" })) {
    put(`${directory}/${image}.img`, `${type}\n`);
    fs.truncateSync(box.path(directory, `${image}.img`), 2 ** 30);
  }
  for (const link of ["current", "booted"]) {
    fs.symlinkSync(box.path(runner), box.path(directory, link));
  }
}

const CONTROLLER = "1.36.3+k0s.0/bin/k0s controller --enable-worker --no-taints";
const before = process.env;
const text = (): string => fs.readFileSync(box.path("ops/pulumi/stacks/prod.yaml"), "utf8");

async function init(inventory: string, ...words: string[]): Promise<string> {
  const variables = `[all:vars]\nmicrovm_host=192.0.2.11\nansible_password=${SECRET}`;
  put("ops/hosts", `${inventory}\n${variables}`);
  const { failure, out } = await run(
    ...["-C", box.path("ops"), "init", "--yes", "--from-inventory", box.path("ops/hosts")],
    ...["--operator-key", box.path("key.pub"), ...words],
  );
  if (failure instanceof Error) throw failure;
  expect(out + text()).not.toContain(SECRET);
  expect(loadSiteWithWarnings(box.path("ops/pulumi/stacks/prod.yaml")).model.vms).not.toEqual([]);
  return out;
}

beforeAll(async () => (ansible = await Ansible.ensure()), 600_000);
beforeEach(() => {
  [box, refusesLogin, facts] = [new Sandbox(), false, {}];
  box.stub("systemctl", "case $* in *@stopped*) exit 3 ;; show*) echo 0 ;; esac");
  box.stub("blkid", 'case $* in *TYPE*) shift 6; head -n 1 "$1" ;; esac');
  box.stub("ip", "echo []");
  for (const name of ["nft", "iptables-save", "ip6tables-save"]) box.stub(name, "exit 1");
  put("key.pub", OPERATOR_KEY);
  put("ops/flake.nix", "theirs");
  execFileSync("git", ["init", "--quiet", box.path("ops")]);
  writeSetUpPrograms(box.path("programs"));
  fs.symlinkSync(`${ansible.programs}/ansible-inventory`, box.path("programs/ansible-inventory"));
  const PATH = `${box.path("programs")}${delimiter}${before["PATH"] ?? ""}`;
  process.env = { PATH, HOME: box.root, XDG_CONFIG_HOME: box.root, PULUMI_HOME: box.root };
});
afterEach(() => {
  process.env = before;
  box.remove();
});

test("a VM keeps its root volume, its writable store, its PCI device and vhost-net", async () => {
  const command = (mac: string): string =>
    qemu(mac).replace("br=br0", "vhost=on") +
    " -device vfio-pci,host=0000:01:00.0,multifunction=on";
  install("one", 21, undefined, command);
  put("store/one/share/microvm/system/etc/fstab", "/dev/vda / ext4\noverlay /nix/store overlay\n");
  await init("one ansible_host=192.0.2.21");
  const [vm] = loadSiteWithWarnings(box.path("ops/pulumi/stacks/prod.yaml")).model.vms;
  expect(vm).toMatchObject({ pciDevices: ["0000:01:00.0"], vhost: true, writableStore: true });
  expect(vm?.volumes[0]?.mountPoint).toBe("/");
});

test("a cluster is written as it runs, beside the flake of the repository", async () => {
  install("one", 21, CONTROLLER);
  install("two", 22, "1.36.3+k0s.0/bin/k0s worker", cloudHypervisor);
  put("store/two/share/microvm/virtiofs/media/source", "/srv/media\n");
  put("store/two/share/microvm/system/etc/fstab", "/dev/vdb /var ext4\nmedia /media virtiofs\n");
  put("store/two/bin/virtiofsd-run", `exec supervisord --configuration ${box.path("conf")} "$@"`);
  put("conf", `command=${box.path("store/0-virtiofsd-media")}\n`);
  put("store/0-virtiofsd-media", "exec virtiofsd \\\n  --readonly \\\n");
  const inventory = "[initial_controller]\none ansible_host=192.0.2.21\n[workers]\ntwo";
  const out = await init(inventory);

  const same = { hypervisor: "hv1", import: true };
  const site: unknown = parse(text());
  expect(site).toHaveProperty("vms", {
    one: {
      ...{ ...same, role: "controller+worker", ip: "192.0.2.21", mac: "02:00:00:00:00:21" },
      ...{ vcpu: 4, memory: "16GiB" },
      volumes: {
        "a-var": { size: "1GiB", mountPoint: "/var", image: "/var/lib/microvms/one/var.img" },
        "b-ceph": { size: "1GiB", fsType: "none", image: "/var/lib/microvms/one/ceph.img" },
      },
    },
    two: {
      ...{ ...same, role: "worker", ip: "192.0.2.22", mac: "02:00:00:00:00:22" },
      ...{ vcpu: 2, memory: "1536MiB", vsockCid: 7 },
      volumes: { var: { size: "1GiB", mountPoint: "/var" } },
      shares: { media: { source: "/srv/media", mountPoint: "/media", readOnly: true } },
    },
  });
  expect(site).toHaveProperty("cluster", {
    ...{ name: "demo", k0sVersion: "1.36", nodeLocalLoadBalancing: true },
    caFingerprint: new X509Certificate(CA).fingerprint256,
    api: { virtualIp: "192.0.2.9/24", virtualRouterId: 51 },
    network: { pods: "10.42.0.0/16" },
  });
  expect(site).toHaveProperty("network.nameservers", ["192.0.2.53", "192.0.2.54"]);
  expect(out).toMatch(/parts of two: its PCI/);
  expect(out).toContain("ssh root@192.0.2.21 e2label /dev/vda one-a-var");
  expect(fs.readdirSync(box.path("ops")).sort()).toEqual([".git", "flake.nix", "hosts", "pulumi"]);
  expect(fs.readFileSync(box.path("ops/flake.nix"), "utf8")).toBe("theirs");
  expect(fs.readFileSync(box.path("ops/pulumi/Pulumi.yaml"), "utf8")).toContain("name: ops\n");

  // A second run keeps the site, and prints only the steps that remain.
  const moves = [...out.matchAll(/ssh root@192.0.2.11 '(mv .*)'/g)].map(([, move = ""]) => move);
  expect(moves).toHaveLength(2);
  for (const move of moves) execFileSync("sh", ["-c", box.moved(move)]);
  const written = text();
  expect(await init(inventory)).not.toContain("mv -T");
  expect(text()).toBe(written);
});

test("a share of /etc is not moved away from under its user", async () => {
  install("far", 21);
  install("host", 22);
  put("store/far/share/microvm/virtiofs/etc/source", "/proc/self/fd\n");
  put("store/host/share/microvm/virtiofs/etc/source", "/etc\n");
  const out = await init("far\nhost");
  expect(out).toMatch(/systemctl stop microvm@far .*&& mv -T .* && systemctl start microvm@far/);
  expect(out).toContain("host is left out: its share etc is /etc of its host");
});

test("each VM that is not simply running gets a line", async () => {
  const names = ["stopped", "updated", "unlisted", "owned", "btrfs", "xfs", "other", "Upper"];
  names.forEach((name, index) => install(name, 21 + index));
  fs.rmSync(box.path("microvms/updated/current"));
  fs.symlinkSync(box.path("store/stopped"), box.path("microvms/updated/current"));
  put("state/vms/owned.json", "{}");
  put("microvms/btrfs/var.img", "btrfs\n");
  fs.writeFileSync(box.path("microvms/xfs/var.img"), "xfs\n", { flag: "r+" });
  put("store/other/bin/microvm-run", "exec firecracker --config-file x\n");
  const out = await init(["missing", ...names.filter((name) => name !== "unlisted")].join("\n"));
  for (const line of [
    /missing is left out: hv1 has no/,
    /hv1 has \S+unlisted, but the inventory does not list it/,
    /owned is left out: a stack already owns it/,
    /btrfs is left out: \S+var.img holds btrfs/,
    /xfs_admin -L xfs-a-var \/dev\/vda/,
    /other is left out: its runner starts neither/,
    /Upper is left out: a name/,
    /stopped is stopped, and stays so/,
    /systemctl restart microvm@updated/,
  ]) {
    expect(out).toMatch(line);
  }
  expect(parse(text())).toMatchObject({
    vms: {
      stopped: { running: false },
      updated: { mac: "02:00:00:00:00:22" },
      xfs: { volumes: { "a-var": { fsType: "xfs", mountPoint: "/var" } } },
    },
  });
});

test("a cluster that is too old is left out with its roles", async () => {
  install("one", 21, CONTROLLER.replace("36", "35"));
  expect(await init("[controllers]\none")).toMatch(
    /no cluster, because .*k0s 1.35 is not supported.* one: controller\+worker/,
  );
  expect(text()).not.toMatch(/role:|^cluster:/m);
  expect(text()).toContain("# cluster:\n#   name: demo\n");
});

test("a stopped member and a refused login leave steps", async () => {
  refusesLogin = true;
  install("one", 21, CONTROLLER);
  install("stopped", 22, CONTROLLER);
  const out = await init("[controllers]\none\nstopped");
  expect(out).toContain("systemctl start microvm@stopped");
  expect(out).toMatch(/Permission denied\nSet cluster.caFingerprint .*\n +ssh root@192.0.2.21 /);
});

test("nothing is written without a VM, or with hosts as well", async () => {
  await expect(init("gone")).rejects.toThrow(/no VM of the inventory can be imported:\n +gone/);
  await expect(init("gone", "hv1")).rejects.toThrow(/takes the hosts from the inventory/);
  expect(fs.existsSync(box.path("ops/pulumi"))).toBe(false);
});

soakDescribe("networks", () => {
  const bridge = (name: string, ...addresses: string[]) =>
    link(name, addresses, { kind: "bridge" });
  const lan = (...more: string[]) => [
    link("eno1", [], { master: "br0" }),
    bridge("br0", "192.0.2.11/24", ...more),
  ];
  const vlan = (name: string) => link(name, [], { kind: "vlan", master: "br20" });
  const model = () => loadSiteWithWarnings(box.path("ops/pulumi/stacks/prod.yaml")).model;
  const IN_VLAN = "Address=198.51.100.21/24 Gateway=198.51.100.1";
  const IN_NAT = "Address=10.0.0.21/24 Gateway=10.0.0.1";

  function plug(
    name: string,
    number: number,
    backend: string,
    settings: string,
    k0s?: string,
  ): void {
    install(name, number, k0s, (mac) => qemu(mac).replace("br=br0", backend));
    const unit = `store/${name}/share/microvm/system/etc/systemd/network/40-eth0.network`;
    put(unit, `${settings.replaceAll(" ", "\n")}\n`);
  }

  test("both families of a VM, its host and its cluster are in the site", async () => {
    facts = network(lan("2001:db8::11/64"), "br0");
    const settings =
      "Address=192.0.2.21/24 Address=2001:db8::21/64 Gateway=192.0.2.1 Gateway=fe80::1";
    plug("one", 21, "br=br0", `${settings} DNS=2001:db8::53`, CONTROLLER);
    const dualStack = { enabled: true, IPv6podCIDR: "fd00::/56", IPv6serviceCIDR: "fd01::/108" };
    put(
      "store/one/share/microvm/system/etc/k0s/k0s.yaml",
      JSON.stringify({ spec: { network: { dualStack } } }),
    );
    expect(await init("[controllers]\none")).not.toContain("no keys");
    expect(parse(text())).toMatchObject({
      network: {
        gateway: ["192.0.2.1", "fe80::1"],
        nameservers: ["2001:db8::53", "192.0.2.53", "192.0.2.54"],
      },
      cluster: { network: { pods: ["10.244.0.0/16", "fd00::/56"] } },
      hypervisors: { hv1: { hostIp: ["192.0.2.11/24", "2001:db8::11/64"] } },
      vms: { one: { ip: ["192.0.2.21", "2001:db8::21"] } },
    });
  });

  test("IPv6 needs no address of the host, and a note names what is too much", async () => {
    facts = network(lan(), "br0");
    plug(
      "one",
      21,
      "br=br0",
      "Address=192.0.2.21/24 Address=192.0.2.99/24 Address=fd00::21/64 Address=fd01::21/64 " +
        "Gateway=192.0.2.1 Gateway=192.0.2.2 DNS=192.0.2.5:5353",
    );
    expect(await init("one")).toContain(
      "parts of one: its address 192.0.2.99/24, its address fd01::21/64, its gateway 192.0.2.2, " +
        "its name server 192.0.2.5:5353.",
    );
    expect(model().vms[0]?.card?.addresses).toEqual(["192.0.2.21/24", "fd00::21/64"]);
  });

  test("a VM in a VLAN gets a vlan network, beside one in the LAN", async () => {
    facts = network([...lan(), vlan("eno1.20"), bridge("br20", "198.51.100.11/24")], "br0");
    plug("one", 21, "br=br20", `${IN_VLAN} Address=2001:db8:20::21/64 Gateway=fe80::1`);
    plug("two", 22, "br=br0", "Address=192.0.2.22/24 Gateway=192.0.2.1");
    await init("one\ntwo");
    expect(model().hypervisors[0]).toMatchObject({
      bridge: "br0",
      networks: [
        { kind: "vlan", id: 20, nic: "eno1", bridge: "br20", addresses: ["198.51.100.11/24"] },
      ],
    });
    expect(model().vms).toMatchObject([
      { card: { network: { name: "vlan20" }, gateways: ["198.51.100.1", "fe80::1"] } },
      { gateway: "192.0.2.1" },
    ]);
  });

  test("a VLAN with the address of the inventory is the LAN, and other bridges stay", async () => {
    facts = network([...lan(), vlan("eno1.20"), bridge("br20", "198.51.100.11/24")], "br0");
    plug("one", 21, "br=br20", IN_VLAN);
    plug("two", 22, "br=br0", "Address=192.0.2.22/24 Gateway=192.0.2.1");
    expect(await init("one ansible_host=198.51.100.21\ntwo")).toContain("is the VLAN eno1.20");
    expect(model().hypervisors[0]).toMatchObject({
      bridge: "br20",
      networks: [{ kind: "bridge", nic: "eno1", bridge: "br0", gateways: ["192.0.2.1"] }],
    });
  });

  test("the tap shows a bridge where the host has no address", async () => {
    const tap = link("tap1", [], { kind: "tun", master: "br20" });
    facts = network([...lan(), vlan("servers"), bridge("br20"), tap], "br0");
    plug("one", 21, "ifname=tap1", IN_VLAN);
    expect(await init("one")).toContain("parts of br20 on hv1: the vlan servers.");
    expect(model().hypervisors[0]?.networks).toMatchObject([{ kind: "bridge", nic: "servers" }]);
  });

  test.each([
    ["192.0.2.11/24", "192.0.2.1", "one"],
    ["192.0.2.11/24", "192.0.2.1", "one ansible_host=10.0.0.21"],
    ["203.0.113.5/32", "203.0.113.1", "one"],
    ["203.0.113.5/32", "203.0.113.1", "one ansible_host=10.0.0.21"],
  ])("a host with %s and %s keeps its card and the nat network of %s", async (ip, via, line) => {
    facts = network([link("eno1", [ip]), bridge("brnat", "10.0.0.1/24")], "eno1", via);
    plug("one", 21, "br=brnat", IN_NAT);
    const out = await init(line);
    expect(model().hypervisors[0]).toMatchObject({
      lacksLan: true,
      uplink: { addresses: [ip], gateways: [via] },
      networks: [{ kind: "nat", bridge: "brnat", addresses: ["10.0.0.1/24"] }],
    });
    expect(model().vms[0]).toMatchObject({ ip: "10.0.0.21", gateway: "10.0.0.1" });
    expect(out).toContain("set networks.brnat.forward");
    expect(out).toContain('microvm-networks.networks."brnat"');
    expect(out).not.toMatch(/microvm-bridge|br0|behind NAT/);
    expect(await init(line)).not.toMatch(/microvm-bridge|left out/);
  });

  test("a forwarded SSH port and the rules for a VM are named", async () => {
    facts = network([...lan(), bridge("brnat", "10.0.0.1/24")], "br0");
    plug("one", 21, "br=brnat", IN_NAT);
    box.stub("nft", "echo '\ttcp dport 2201 dnat to 10.0.0.21:22'; echo ip daddr 10.0.0.210 drop");
    box.stub("iptables-save", "echo '-A FORWARD -i brnat -j DROP'");
    const out = await init("192.0.2.11\none ansible_host=192.0.2.11 ansible_port=2201");
    expect(out).toContain("dnat to 10.0.0.21:22\n    -A FORWARD -i brnat -j DROP\n");
    const [, entry = ""] = /add (.*) to networks.brnat.forward/.exec(out) ?? [];
    put("ops/pulumi/stacks/prod.yaml", text().replace("kind: nat", `$&\n    forward: [${entry}]`));
    expect(model().hypervisors[0]?.networks?.[0]?.forward).toEqual([
      { protocol: "tcp", port: 2201, to: "10.0.0.21", toPort: 22 },
    ]);
  });

  test("a nat network has both families", async () => {
    facts = network([...lan(), bridge("brnat", "10.0.0.254/24", "fd00::fe/64")], "br0");
    plug("one", 21, "ifname=gone", "Address=10.0.0.21/24 Address=fd00::21/64 Gateway=fd00::fe");
    await init("one");
    expect(model().vms[0]?.card?.gateways).toEqual(["10.0.0.254", "fd00::fe"]);
  });

  test("a VM with a route of its own gets a routed network", async () => {
    const routes = [
      { dst: "default", gateway: "203.0.113.1", dev: "eno1" },
      { dst: "198.51.100.30", dev: "tap1" },
    ];
    const links = [link("eno1", ["203.0.113.5/32"]), link("tap1", [], { kind: "tun" })];
    facts = { ...network(links), routes: JSON.stringify(routes) };
    plug("one", 21, "ifname=tap1", "Address=198.51.100.30/32 Gateway=203.0.113.5");
    await init("one");
    expect(model().vms[0]?.card?.network?.kind).toBe("routed");
  });

  test("a second network on one bridge is named, and the site stays valid", async () => {
    facts = network([...lan(), bridge("brnat", "10.0.0.1/24", "10.0.1.1/24")], "br0");
    plug("one", 21, "br=brnat", IN_NAT);
    plug("two", 22, "br=brnat", "Address=10.0.1.22/24");
    const out = await init("one\ntwo");
    expect(out).toContain("two is left out: it shares only its bridge");
    expect(out).toContain("parts of brnat on hv1: the address 10.0.1.1/24.");
  });

  test("a VM whose network is unknown or has no kind is named", async () => {
    facts = network([...lan(), bridge("closed")], "br0");
    plug("far", 21, "ifname=gone", IN_VLAN);
    plug("inner", 22, "br=closed", IN_NAT);
    plug("six", 23, "br=br0", "Address=2001:db8::23/64");
    plug("leased", 24, "br=br0", "DHCP=yes");
    const out = await init("far\ninner\nsix\nleased ansible_host=192.0.2.24");
    expect(out).toContain("does not show the bridge of far");
    expect(out).toContain("inner is left out: its bridge closed has neither");
    expect(out).toContain("six is left out: it has only IPv6");
    expect(out).toContain("leased shows no static address");
  });
});
