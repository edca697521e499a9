/** The VMs of Ansible inventories, which the real ansible-inventory reads. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import {
  listInventoryVms,
  withoutPortForward,
} from "../../../../../src/commands/setup/init/inventory/machines";
import { readInventory } from "../../../../../src/commands/setup/init/inventory/read";
import { Ansible } from "../../../../../dev/bench/ansible";
import { soakTest, spread } from "../../../../selection";

type Tree = Readonly<Record<string, string>>;

const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-inventory-"));
const before = process.env;
beforeAll(async () => {
  process.env = { PATH: (await Ansible.ensure()).programs, HOME: root };
}, 600_000);
afterAll(() => {
  process.env = before;
  rmSync(root, { recursive: true });
});

/** Returns the path of the first file, or of its directory. */
function write(tree: Tree): string {
  const directory = mkdtempSync(join(root, "case-"));
  for (const [path, text] of Object.entries(tree)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return join(directory, Object.keys(tree)[0]?.split("/")[0] ?? "");
}

const listed = async (path: string) => listInventoryVms(await readInventory(path), path);
const linesOf = ({ vms }: Awaited<ReturnType<typeof listed>>): string[] =>
  vms.map((vm) =>
    [vm.name, vm.destination, `${vm.user}@${vm.address ?? ""}:${vm.port}`, vm.role ?? "-"].join(
      " ",
    ),
  );

const VAULT = "$ANSIBLE_VAULT;1.1;AES256\n6162\n";
const INLINE = `!vault |\n  ${VAULT.replace("\n", "\n  ")}`;

const VM_BEHIND_PORT = `[services]
web ansible_host=192.0.2.11 ansible_port=2201 microvm_host=192.0.2.11
db ansible_host=10.0.0.32 microvm_host=192.0.2.11`;
const MEMBER_BEHIND_PORT = `hv1 ansible_host=192.0.2.11
[workers]
kw1 ansible_host=192.0.2.11 ansible_port=2201 microvm_host=192.0.2.11
kw2 ansible_host=192.0.2.32 microvm_host=192.0.2.11`;
const HEIR = "hv:2222 ansible_host=192.0.2.11\nvm\n[all:vars]\nmicrovm_host=192.0.2.11";

const CASES: [string, Tree, string[]][] = [
  [
    "YAML with empty groups, localhost, and templates that are not needed",
    {
      "vms.yaml": `all:
  vars: { ansible_user: root, cache: "{{ inventory_dir }}/cache" }
  hosts:
    one: { ansible_host: 192.0.2.21, microvm_host: 192.0.2.10 }
    two: { ansible_host: 192.0.2.22, microvm_host: 192.0.2.11 }
    localhost: { ansible_connection: local }
  children:
    initial_controller: { hosts: { one: } }
    controllers:
      hosts:
    workers_to_join: { hosts: two }
`,
    },
    [
      "one root@192.0.2.10 root@192.0.2.21:22 controller",
      "two root@192.0.2.11 root@192.0.2.22:22 worker",
    ],
  ],
  [
    "INI with ranges, ports, quotes, comments and children",
    {
      hosts: `; hypervisors\r
hv1:2222 ansible_host=192.0.2.10 ansible_user=ops ansible_become_pass='a # b'
hv2 ansible_host=2001:db8::2 ansible_ssh_port=23 ansible_port=24
[big] # two racks
kw[08:10:2] microvm_host="hv1" # comment
kw-[a:b]:2200
[workers:children]
big
[workers:vars]
microvm_host = 'hv2' # comment
[controllers]
kw10
`,
    },
    [
      "kw-a [2001:db8::2]:23 root@:2200 worker",
      "kw-b [2001:db8::2]:23 root@:2200 worker",
      "kw08 ops@192.0.2.10:2222 root@:22 worker",
      "kw10 ops@192.0.2.10:2222 root@:22 controller+worker",
    ],
  ],
  [
    "group_vars and host_vars",
    {
      hosts: "[a]\nv1",
      "group_vars/a": "microvm_host: a",
      "host_vars/v1.yaml": `ansible_user: file\npassword: ${INLINE}`,
    },
    ["v1 root@a file@:22 -"],
  ],
  [
    "a directory with anchors, merge keys and references",
    {
      "inventory/1.yml": `all:
  vars: { microvm_host: "{{ hostvars['hv1'].ansible_host }}", lan: "192.0.2" }
  hosts:
    hv1: { ansible_host: 192.0.2.10, ansible_user: ops }
    n: &base { ansible_user: !unsafe me, ansible_host: "{{ lan }}.5" }
    m: { <<: *base, ansible_host: "{{ inventory_hostname }}.example.org" }
`,
      "inventory/2": "[workers]\nn",
      "inventory/README.md": "not = an [inventory",
    },
    ["m ops@192.0.2.10 me@m.example.org:22 -", "n ops@192.0.2.10 me@192.0.2.5:22 worker"],
  ],
  [
    "a user in microvm_host, and hosts that take back the variable",
    {
      "hosts.yml": `all:
  vars: { microvm_host: ops@hv1, ansible_user: me }
  hosts:
    hv1: { ansible_host: 192.0.2.10, ansible_port: 23 }
    vm: { ansible_port: null }
    metal: { microvm_host: null }
    printer: { microvm_host: "" }
`,
    },
    ["vm ops@192.0.2.10:23 me@:22 -"],
  ],
  [
    "a VM behind a port of its hypervisor",
    { h: VM_BEHIND_PORT },
    ["db root@192.0.2.11 root@10.0.0.32:22 -", "web root@192.0.2.11 root@192.0.2.11:2201 -"],
  ],
  [
    "a member behind a port of its hypervisor",
    { h: MEMBER_BEHIND_PORT },
    ["kw1 192.0.2.11 root@192.0.2.11:2201 worker", "kw2 192.0.2.11 root@192.0.2.32:22 worker"],
  ],
  [
    "VMs behind ports, before a hypervisor with its own port",
    {
      h: `a:2201 ansible_host="{{ microvm_host }}" microvm_host=192.0.2.11
b ansible_host=192.0.2.11 microvm_host=192.0.2.11
hv:2222 ansible_ssh_host=192.0.2.11 ansible_user=ops`,
    },
    ["a ops@192.0.2.11:2222 root@192.0.2.11:2201 -", "b ops@192.0.2.11:2222 root@192.0.2.11:22 -"],
  ],
  [
    "a hypervisor with its own port that inherits microvm_host",
    { h: HEIR },
    ["vm 192.0.2.11:2222 root@:22 -"],
  ],
  [
    "addresses in brackets with a port",
    {
      h: `[hv]\n[2001:db8::11]:2222\n[2001:db8::[2:3]]:23\n[192.0.2.1]:24\n[workers]
kw1 ansible_host=192.0.2.31 microvm_host=hv1
kw2 microvm_host=2001:db8::11\nkw3 microvm_host=2001:db8::3\nkw4 microvm_host=192.0.2.1`,
    },
    [
      "kw1 root@hv1 root@192.0.2.31:22 worker",
      "kw2 [2001:db8::11]:2222 root@:22 worker",
      "kw3 [2001:db8::3]:23 root@:22 worker",
      "kw4 192.0.2.1:24 root@:22 worker",
    ],
  ],
];

test.each(spread(CASES, 3))("%s", async (_, tree, expected) => {
  expect(linesOf(await listed(write(tree)))).toEqual(expected);
});

const SECRET = "hunter2";
const FAULTS: [Tree, RegExp][] = [
  [{ h: "a\nb microvm_host=\"{{ lookup('env', 'X') }}\"" }, /microvm_host of b is a template/],
  [{ h: 'a microvm_host="{{ microvm_host }}"' }, /microvm_host of a is a template/],
  [
    { h: 'a microvm_host="{{ hidden }}"', "host_vars/a": `x: 1\nhidden: ${INLINE}` },
    /microvm_host of a is encrypted/,
  ],
  [{ h: "a microvm_host=-oProxyCommand=x" }, /microvm_host of a is not valid/],
  [{ h: "a microvm_host=b ansible_port=65536" }, /ansible_port of a is not valid/],
  [{ h: `a microvm_host=${"x".repeat(4097)}` }, /limit of 4096 characters/],
  [{ h: "a" }, /h: no host has the variable microvm_host/],
  [{ h: "a microvm_host=a" }, /h: each host with microvm_host is a hypervisor itself/],
  [{ h: `a ${SECRET}` }, /Ansible cannot read/],
  [{ h: "a microvm_host=b", "group_vars/all.yml": VAULT }, /Ansible cannot read/],
];

test.each(FAULTS)("fault %# is refused without the text of its file", async (tree, message) => {
  const failure = await listed(write(tree)).then(() => "", String);
  expect(failure).toMatch(message);
  expect(failure).not.toContain(SECRET);
});

test("a missing inventory and a missing Ansible are named", async () => {
  const path = write({ h: "a microvm_host=x" });
  await expect(readInventory(`${path},gone`)).rejects.toThrow(/there is no inventory/);
  const withAnsible = process.env;
  process.env = { PATH: root };
  const read = readInventory(path).finally(() => (process.env = withAnsible));
  await expect(read).rejects.toThrow(/needs ansible-inventory on PATH/);
});

soakTest("a VM behind a port gets no note, and its hypervisor does not use that port", async () => {
  for (const h of [VM_BEHIND_PORT, MEMBER_BEHIND_PORT]) {
    expect((await listed(write({ h }))).notes).toEqual([]);
  }
  const found = await listed(write({ h: `${VM_BEHIND_PORT} ansible_port=23` }));
  expect(found.vms.map(withoutPortForward)).toMatchObject([
    { name: "db", address: "10.0.0.32", port: 23 },
    { name: "web", address: undefined, port: 22 },
  ]);
});

soakTest("a note tells why a host with microvm_host is no VM", async () => {
  const { notes } = await listed(write({ h: HEIR }));
  expect(notes.join()).toMatch(/^hv is taken for the hypervisor/);
  const h = "[workers]\na microvm_host=b\nb microvm_host=c\nlocalhost microvm_host=c";
  expect((await listed(write({ h }))).notes).toEqual([
    "b is left out: it is a hypervisor itself.",
    "localhost is left out: its connection is local.",
  ]);
});

test("what is not used gets a note, and no other variable is kept", async () => {
  const h = `hv ansible_ssh_common_args=-Jx ansible_password=${SECRET}
[workers]\na microvm_host=hv\nb`;
  const found = await listed(write({ h }));
  expect(found.notes.join("\n")).toMatch(/b is left out.*\nansible_ssh_common_args is not used/);
  expect(JSON.stringify(found)).not.toContain(SECRET);
});
