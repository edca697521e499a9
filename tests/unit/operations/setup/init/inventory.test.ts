/** Ansible inventories. In a soak run, ansible-inventory must read the same from each. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import {
  listInventoryVms,
  withoutPortForward,
} from "../../../../../operations/setup/init/inventory/machines";
import {
  listWithAnsible,
  readInventoryFiles,
  readInventory,
} from "../../../../../operations/setup/init/inventory/read";
import { Ansible } from "../../../../../bench/ansible";
import { soakTest } from "../../../../selection";

type Tree = Readonly<Record<string, string>>;

const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-inventory-"));
afterAll(() => rmSync(root, { recursive: true }));

/** Returns the path of the first file, or of its directory. */
function write(tree: Tree): string {
  const directory = mkdtempSync(join(root, "case-"));
  for (const [path, text] of Object.entries(tree)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
  return join(directory, Object.keys(tree)[0]?.split("/")[0] ?? "");
}

const listed = (path: string) => listInventoryVms(readInventoryFiles(path), path);
const linesOf = ({ vms }: ReturnType<typeof listed>): string[] =>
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
    "the precedence of groups, group_vars and host_vars",
    {
      "hosts.ini": `[a]\nv[1:4]\n[b]\nv[2:4]\n[deep]\nv3\nv4 microvm_host=line ansible_user=line
[a:children]\ndeep\n[deep:vars]\nansible_user=deep\nansible_port=1\n[b:vars]\nansible_user=b
[a:vars]\nansible_user=a\nansible_group_priority=2`,
      "group_vars/all.yml": "ansible_port: 2",
      "group_vars/a": "microvm_host: a",
      "group_vars/b.json": '{"microvm_host": "b", "ansible_host": "b"}',
      "group_vars/deep/1.yml": "microvm_host: first",
      "group_vars/deep/2.yml": "microvm_host: second",
      "group_vars/deep/3.yml.bak": "microvm_host: old",
      "host_vars/v4.yaml": `ansible_user: file\npassword: ${INLINE}`,
    },
    [
      "v1 root@a a@:2 -",
      "v2 root@a a@b:2 -",
      "v3 root@second deep@b:2 -",
      "v4 root@line file@b:2 -",
    ],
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
  [
    "groups that an earlier file or a later line defines",
    {
      "i/1.yml": "a:\nb: { hosts: v }",
      // Ansible 2.18 skips *.ini in a directory.
      "i/2": "[workers:vars]\nmicrovm_host=x\n[workers:children]\na\nb\nc\n[c]",
    },
    ["v root@x root@:22 worker"],
  ],
];

describe.each(CASES)("%s", (_, tree, expected) => {
  test("is read from the files", () => {
    expect(linesOf(listed(write(tree)))).toEqual(expected);
  });

  soakTest(
    "is read by Ansible",
    async () => {
      const { programs } = await Ansible.ensure();
      jest.replaceProperty(process, "env", {
        ...process.env,
        PATH: `${programs}:${process.env["PATH"]}`,
      });
      const path = write(tree);
      expect(await listWithAnsible(path)).toBeDefined();
      expect(linesOf(listInventoryVms(await readInventory(path), path))).toEqual(expected);
    },
    600_000,
  );
});

const SECRET = "hunter2";
const FAULTS: [Tree, RegExp][] = [
  [{ h: "a\nb microvm_host=\"{{ lookup('env', 'X') }}\"" }, /h:2: microvm_host of b is a template/],
  [{ h: 'a microvm_host="{{ microvm_host }}"' }, /h:1: microvm_host of a is a template/],
  [
    { h: 'a microvm_host="{{ hidden }}"', "host_vars/a": `x: 1\nhidden: ${INLINE}` },
    /host_vars\/a:2: microvm_host of a is encrypted/,
  ],
  [{ h: "a microvm_host=-oProxyCommand=x" }, /h:1: microvm_host of a is not valid/],
  [{ h: `a\nb pass='${SECRET}` }, /h:2: this is not a host/],
  [{ h: `a ${SECRET}` }, /h:1: a variable has no value/],
  [{ h: "[a:hostz]" }, /h:1: the section is not valid/],
  [{ h: "[a:children]\nb\n[b:children]\na" }, /h:4: the group a contains itself/],
  [{ h: "a[3:1]" }, /h:1: the range of hosts is not valid/],
  [{ h: "a[1:999][1:999]" }, /h:1: the range has more than/],
  [{ h: "a" }, /h: no host has the variable microvm_host/],
  [{ h: "a microvm_host=a" }, /h: each host with microvm_host is a hypervisor itself/],
  [{ h: "a microvm_host=b ansible_port=65536" }, /h:1: ansible_port of a is not valid/],
  [{ h: VAULT }, /h:1: only Ansible can decrypt/],
  [{ h: "#!/bin/sh\n" }, /h:1: only Ansible runs a script/],
  [{ "h.yml": "---\nplugin: constructed" }, /h.yml:2: only Ansible can run an inventory plugin/],
  [{ "h.yml": `all:\n  vars:\n    a: b: ${SECRET}` }, /h.yml:3: this is not valid YAML/],
  [{ "h.yml": `all:\n  vars:\n    a: *${SECRET}` }, /h.yml:3: the alias has no anchor/],
  [{ "h.yml": "all:\n  hosts: [a]" }, /h.yml:2: a map is required/],
  [{ "h.yml": "all: &a\n  <<: *a" }, /h.yml:2: aliases repeat/],
  [{ "h.yml": "a: &a\n  children: { b: *a }" }, /h.yml:2: the group b contains itself/],
  [{ h: "[a:children]\nall" }, /h:2: the group all contains itself/],
  [
    { h: "[nodes]\nkw1 microvm_host=hv1\n[workers:children]\nnode" },
    /h:4: this group is not defined/,
  ],
  [
    { h: "[workers]\nkw1 microvm_host=hv1\n[worker:vars]\nansible_user=ops" },
    /h:3: this group is not defined/,
  ],
  [{ "i/1": "[a:vars]\nx=1", "i/2": "[a]\nv microvm_host=x" }, /1:1: this group is not defined/],
];

test.each(FAULTS)("%j is refused at its line, without its text", (tree, message) => {
  const path = write(tree);
  expect(() => listed(path)).toThrow(message);
  expect(() => listed(path)).not.toThrow(SECRET);
});

test("a VM behind a port gets no note, and its hypervisor does not use that port", () => {
  for (const h of [VM_BEHIND_PORT, MEMBER_BEHIND_PORT])
    expect(listed(write({ h })).notes).toEqual([]);
  const found = listed(write({ h: `${VM_BEHIND_PORT} ansible_port=23` }));
  expect(found.vms.map(withoutPortForward)).toMatchObject([
    { name: "db", address: "10.0.0.32", port: 23 },
    { name: "web", address: undefined, port: 22 },
  ]);
});

test("a note tells why a host with microvm_host is no VM", () => {
  expect(listed(write({ h: HEIR })).notes.join()).toMatch(/^hv is taken for the hypervisor/);
  const h = "[workers]\na microvm_host=b\nb microvm_host=c\nlocalhost microvm_host=c";
  expect(listed(write({ h })).notes).toEqual([
    "b is left out: it is a hypervisor itself.",
    "localhost is left out: its connection is local.",
  ]);
});

test("an alias means the last anchor before it", () => {
  const text = "all:\n  hosts:\n    a: &x { microvm_host: p }\n    b: *x\n    c: { y: &x 1 }";
  expect(listed(write({ "h.yml": text })).vms).toMatchObject([{ name: "a" }, { name: "b" }]);
});

const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join("");
const MANY_RANGES = lines(200, (i) => `r${i}n[1:10000]`);
const doubled = (i: number): string =>
  `g${i + 1}: &g${i + 1} { children: { a${i}: *g${i}, b${i}: *g${i} } }`;
const MIB = 2 ** 20;

test.each<[string, () => Tree, RegExp]>([
  ["many ranges", () => ({ h: MANY_RANGES }), /h:3: .* limit of 20000 hosts/],
  ["a repeated range", () => ({ h: "n[1:10000]\n".repeat(9999) }), /h:51: .* 500000 entries/],
  ["many groups", () => ({ "h.ini": lines(20_001, (i) => `[g${i}]`) }), /:20001: .* 20000 groups/],
  [
    "a chain of parents",
    () => ({ "h.ini": `${lines(8000, (i) => `[g${i + 1}:children]\ng${i}`)}[g0]\nk` }),
    /h.ini:\d+: .* limit of 100 levels/,
  ],
  [
    "a chain of children",
    () => ({ "h.ini": `${lines(8000, (i) => `[g${i}:children]\ng${i + 1}`)}[g8000]` }),
    /h.ini:200: .* limit of 100 levels/,
  ],
  [
    "a large file",
    () => ({ "h.yml": `all:\n  vars:\n    x:\n${"    - abc\n".repeat(3_000_000)}` }),
    /h.yml: .* limit of 4 MiB/,
  ],
  [
    "files that are large together",
    () => ({ "h.ini": `a\n#${"x".repeat(3 * MIB)}`, "host_vars/a": "#".repeat(2 * MIB) }),
    /host_vars\/a: .* limit of 4 MiB/,
  ],
  [
    "many variables for many hosts",
    () => ({ "h.ini": `n[1:10000]\n[all:vars]\n${lines(9999, (i) => `v${i}=1`)}` }),
    /h.ini:1: .* limit of 5000000 variables/,
  ],
  [
    "aliases that multiply",
    () => ({
      "h.yml": `g0: &g0 {}\n${lines(40, doubled)}`,
    }),
    /limit of 1000000 YAML entries/,
  ],
  ["a long name", () => ({ h: "a[1:1]".repeat(50_000) }), /h:1: .* limit of 512 characters/],
  ["a long value", () => ({ h: `a microvm_host=${"{{".repeat(MIB)}` }), /limit of 4096 characters/],
  [
    "a long line",
    () => ({ "h.ini": `[all:vars]\na${" ".repeat(MIB)}b` }),
    /:2: a variable has no value/,
  ],
  [
    "a long quote",
    () => ({ "h.ini": `a b="${"x".repeat(4 * MIB - 9)}"` }),
    /no host has the variable/,
  ],
  ["deep YAML", () => ({ "h.yml": `${"- ".repeat(50_000)}a\nb: 1` }), /h.yml.*YAML/],
])(
  "an inventory with %s is refused",
  (_, tree, message) => {
    expect(() => listed(write(tree()))).toThrow(message);
  },
  60_000,
);

test("a directory that contains itself meets the limit of files", () => {
  const path = write({
    "i/h": "a",
    ...Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [`i/${i}.md`, ""])),
  });
  for (const name of ["x", "y"]) symlinkSync(".", join(path, name));
  expect(() => listed(path)).toThrow(/limit of 50000 files/);
});

test("as many hosts as the limit allows are read, with merges and references", () => {
  const text = `all:
  vars:
    x: &d { microvm_host: "{{ hostvars.hv.ansible_host }}" }
workers:
  hosts:
${lines(19_999, (i) => `    k${i}: { <<: *d }`)}    hv: { ansible_host: 192.0.2.11 }`;
  const { vms } = listed(write({ "h.yml": text }));
  expect(vms.filter(({ destination }) => destination === "192.0.2.11")).toHaveLength(19_999);
}, 60_000);

test("with ansible-inventory, the limits and the source of a variable still count", async () => {
  const microvm_host = "192.0.2.11";
  const hv = { microvm_host, ansible_host: microvm_host, ansible_port: 2222 };
  const answer = { _meta: { hostvars: { hv, vm: { microvm_host } } }, g: { hosts: ["hv", "vm"] } };
  const before = process.env;
  process.env = {
    PATH: write({ "bin/ansible-inventory": `#!/bin/sh\necho '${JSON.stringify(answer)}'` }),
  };
  try {
    await expect(readInventory(write({ h: MANY_RANGES }))).rejects.toThrow(/20000 hosts/);
    const found = await readInventory(write({ h: HEIR }));
    expect(linesOf(listInventoryVms(found, "h"))).toEqual(["vm 192.0.2.11:2222 root@:22 -"]);
  } finally {
    process.env = before;
  }
});

test("what is not used gets a note, and no other variable is kept", () => {
  const found = listed(
    write({
      h: `hv ansible_ssh_common_args=-Jx ansible_password=${SECRET}
[workers]\na microvm_host=hv\nb`,
      "group_vars/all/vault.yml": VAULT,
    }),
  );
  expect(found.notes.join("\n")).toMatch(
    /vault.yml is encrypted.*\nb is left out.*\nansible_ssh_common_args is not used/,
  );
  expect(JSON.stringify(found)).not.toContain(SECRET);
});

test("the answer of ansible-inventory counts, and the files count if it fails", async () => {
  const answer = { _meta: { hostvars: { a: { microvm_host: "y" } } }, workers: { hosts: ["a"] } };
  const [path, before] = [write({ h: "a microvm_host=x" }), process.env];
  const withProgram = async (text: string): Promise<string[]> => {
    const PATH = write({ "bin/ansible-inventory": `#!/bin/sh\n${text}` });
    process.env = { PATH };
    const found = await readInventory(path).finally(() => (process.env = before));
    return linesOf(listInventoryVms(found, path));
  };
  expect(await withProgram(`echo '${JSON.stringify(answer)}'`)).toEqual([
    "a root@y root@:22 worker",
  ]);
  expect(await withProgram("exit 1")).toEqual(["a root@x root@:22 -"]);
  await expect(readInventory(`${path}-gone`)).rejects.toThrow(/h-gone: the file cannot be read/);
});
