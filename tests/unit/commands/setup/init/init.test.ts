/** The command from its arguments to its files. Git is real; the other programs are stand-ins. */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import type { SurveyAnswer } from "../../../../../src/commands/setup/init/facts";
import type { Hop, HostKeyTrust } from "../../../../../src/commands/setup/init/ssh";
import {
  OPERATOR_KEY,
  answerOf,
  hopOf,
  memory,
  type Changes,
} from "../../../../../dev/lab/contract/nixos/surveys";
import { sshFingerprint, sshKeyBlob } from "../../../../../src/clients/ssh/hostKey";
import { loadSiteWithWarnings } from "../../../../../src/site/load";
import { LOCK } from "../../../../setUpPrograms";
import { convertToModule, pasteEntries } from "../../../../siteModules";
import { run } from "../../../cli/standIns";

const PEERS = ["192.0.2.11", "192.0.2.12", "192.0.2.13", "192.0.2.14"];
/** The hosts are called 1, 2 and so on. known_hosts lacks 4. */
const world: { answering: string[]; facts: Changes } = { answering: [], facts: {} };

jest.mock("../../../../../src/commands/setup/init/ssh", () => ({
  toSshDestination: (destination: string) => destination,
  async resolveHop(destination: string, { confirm }: HostKeyTrust): Promise<Hop> {
    const hop = hopOf(Number(destination));
    if (destination === "4") await confirm(destination, hop.hostKey);
    return hop;
  },
  runSurvey({ address }: Hop, { ask }: { ask: string }): Promise<SurveyAnswer> {
    const table = ask
      .split(" ")
      .map((dst) => ({ dst, ...(world.answering.includes(dst) && { lladdr: "x" }) }));
    const neighbours = JSON.stringify(table);
    return Promise.resolve(answerOf(PEERS.indexOf(address) + 1, { ...world.facts, neighbours }));
  },
}));

const PROGRAMS = {
  ssh: "exit 1",
  "ssh-add": `echo '${OPERATOR_KEY} me'; echo 'ssh-ed25519-cert-v01@openssh.com AAAA'`,
  nix: `[ ! -e "$HOME/offline" ] || { echo 'unable to download' >&2; exit 1; }
    git ls-files --error-unmatch flake.nix && echo '${JSON.stringify(LOCK)}' >flake.lock`,
  npm: `if [ "$1" = pack ]; then echo packed >"$5/p.tgz"; echo p.tgz
    else echo {} >package-lock.json; fi`,
  pulumi: `echo "$1 $2" >>"$HOME/calls"
    case $2 in
      ls) cat "$HOME/stacks" ;;
      init) [ -s "$PULUMI_CONFIG_PASSPHRASE_FILE" ] && echo salt >Pulumi.prod.yaml ;;
    esac`,
};

const before = { env: process.env, isTTY: process.stdin.isTTY };
let home = "";
const place = (...path: string[]): string => join(home, ...path);
const read = (...path: string[]): string => readFileSync(place(...path), "utf8");
const put = (path: string, text: string, mode = 0o644): void => {
  mkdirSync(dirname(place(path)), { recursive: true });
  writeFileSync(place(path), text, { mode });
};
const init = (...words: string[]) => run("-C", place("site"), "init", ...words);
const site = () => loadSiteWithWarnings(place("site/stacks/prod.yaml"));
const status = (): string =>
  String(execFileSync("git", ["status", "--short"], { cwd: place("site") }));

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "pulumi-microvm-init-test-"));
  for (const [name, text] of Object.entries(PROGRAMS))
    put(`bin/${name}`, `#!/bin/sh\n${text}\n`, 0o755);
  put("stacks", "[]");
  process.env = {
    PATH: `${place("bin")}${delimiter}${before.env["PATH"] ?? ""}`,
    ...{ HOME: home, XDG_CONFIG_HOME: place("config"), PULUMI_HOME: place("pulumi") },
  };
  process.stdin.isTTY = false;
  Object.assign(world, { answering: [...PEERS, "192.0.2.201"], facts: {} });
});
afterEach(() => {
  process.env = before.env;
  process.stdin.isTTY = before.isTTY;
  rmSync(home, { recursive: true });
});

test("three hosts get a cluster at free addresses, a stack, and the next commands", async () => {
  put("Pulumi.yaml", "name: parent\n");
  world.facts = { guests: "/nix/store/0-system 192.0.2.202 stopped" };
  const { code, out, failure } = await init("1", "2", "3", "--yes");
  expect({ code, failure }).toEqual({ code: 0, failure: undefined });

  const { model, warnings } = site();
  expect(warnings).toEqual([]);
  expect(read("site/stacks/prod.yaml")).toContain("virtualIp: 192.0.2.200");
  expect(model.vms.map(({ ip }) => ip.slice(8))).toEqual([
    "203",
    "204",
    "205",
    "206",
    "207",
    "208",
  ]);
  expect(read("site/stacks/prod.yaml")).toContain("range: 192.0.2.209-192.0.2.218\n");
  expect(out).toContain("Addresses for Services: 192.0.2.209-192.0.2.218");
  expect(status()).toContain("renovate.json");
  expect(model.operatorKeys).toEqual([`${OPERATOR_KEY} me`]);
  expect(read("site/Pulumi.yaml")).toMatch(/^name: site$/m);
  expect(read("site/package.json")).toContain("file:vendor/pulumi-microvm.tgz");
  expect(status()).toMatch(/^(A {2}.*\n)+$/);
  expect(status()).toMatch(/flake.lock[^]*hosts\/hv3.nix[^]*vendor\/pulumi-microvm\/flake.nix/);
  expect(existsSync(place("site/hypervisors"))).toBe(false);

  const passphrase = place("config/pulumi-microvm/site.passphrase");
  expect(statSync(passphrase).mode & 0o777).toBe(0o600);
  expect(read("calls")).toBe("stack ls\nlogin --local\nstack init\nconfig set\n");
  expect(out).toContain('microvm-bridge.address = "192.0.2.13/24";');
  expect(out).toMatch(/systemctl reboot[^]*nixos-rebuild test[^]*nixos-rebuild switch/);
  expect(out).toContain(`export PULUMI_CONFIG_PASSPHRASE_FILE=${passphrase}\n`);
  expect(out).toContain("    npx pulumi-microvm up\n");
});

test.each([
  [{ PULUMI_CONFIG_PASSPHRASE: "" }, "unset PULUMI_CONFIG_PASSPHRASE"],
  [{ PULUMI_CONFIG_PASSPHRASE: "x" }, "unset PULUMI_CONFIG_PASSPHRASE"],
  [{ PULUMI_CONFIG_PASSPHRASE: "abababababababab" }, "unset PULUMI_CONFIG_PASSPHRASE"],
  [{}, "site.passphrase"],
])("a trivial passphrase is refused before the first file: %j", async (env, remedy) => {
  put("config/pulumi-microvm/site.passphrase", "short\n");
  Object.assign(process.env, env);
  expect((await init("1", "--yes")).failure).toMatchObject({
    message: expect.stringContaining("empty or trivial"),
    remedy: expect.stringContaining(remedy),
  });
  expect(existsSync(place("site"))).toBe(false);
});

test("the user's backend, passphrase and files stay, and Git gets only ours", async () => {
  put("pulumi/credentials.json", '{ "current": "s3://state" }');
  put("config/pulumi-microvm/site.passphrase", "the old passphrase");
  for (const file of ["README.md", ".gitignore", "id_ed25519"]) put(`site/${file}`, "mine");
  const { out } = await init("1", "--yes", "--no-cluster", "--manage-system");
  expect(read("calls")).toBe("stack ls\nstack init\nconfig set\n");
  expect([read("config/pulumi-microvm/site.passphrase"), read("site/README.md")]).toEqual([
    "the old passphrase",
    "mine",
  ]);
  expect(out).toMatch(/\.gitignore stays .* kubeconfig/);
  expect(status()).toContain("?? id_ed25519");
  expect(site().model).toMatchObject({ hypervisors: [{ system: {} }], vms: [{ name: "vm1" }] });
  expect(read("site/hypervisors/hv1.nix")).toContain('system.stateVersion = "25.11";');
  expect(read("site/hypervisors/hv1-hardware.nix")).toContain("fileSystems");
});

describe("beside the passphrase that earlier projects share", () => {
  const SHARED = "config/pulumi-microvm/passphrase";
  const OWN = "config/pulumi-microvm/site.passphrase";
  beforeEach(() => put(SHARED, "the old passphrase"));

  test("a new project gets its own", async () => {
    const { out } = await init("1", "--yes");
    expect([read(SHARED), read(OWN)]).toEqual([
      "the old passphrase",
      expect.stringMatching(/^\w{64}\n$/),
    ]);
    expect(out).toContain(`Keep a copy of ${place(OWN)} `);
  });

  test("a second stack of an earlier project keeps it", async () => {
    await init("1", "--yes");
    rmSync(place(OWN));
    put("stacks", '[{"name":"prod"}]');
    const { out } = await init("1", "--yes", "-s", "staging");
    expect(out).toContain(`Keep a copy of ${place(SHARED)} `);
    expect([read(SHARED), existsSync(place(OWN))]).toEqual(["the old passphrase", false]);
  });

  test("a new project cannot take the name of an earlier one", async () => {
    put("stacks", '[{"name":"organization/site/old"}]');
    expect(String((await init("1", "--yes")).failure)).toContain("stack old of a project site");
    expect((await init("1", "--yes", "--name", "other")).failure).toBeUndefined();
    expect(existsSync(place(OWN))).toBe(false);
  });
});

test("a LAN without a gateway keeps its name server, and a small host gets one VM", async () => {
  const resolvers = "nameserver 192.0.2.53\nnameserver 198.51.100.53";
  world.facts = { ...memory(2), routes: "[]", resolvers };
  expect((await init("1", "--yes")).out).toMatch(/no default route[^]*There is no cluster/);
  expect(site().model.vms).toMatchObject([{ name: "vm1", nameservers: ["192.0.2.53"] }]);
});

test("a second run resumes after a failed step, and --add extends the site", async () => {
  put("offline", "");
  const { failure } = await init("1", "--yes");
  expect(String(failure)).toMatch(/nix flake lock failed: unable to download/);
  expect(failure).toHaveProperty("remedy", expect.stringContaining("same command"));
  const written = read("site/stacks/prod.yaml");
  rmSync(place("offline"));
  expect((await init("1", "--yes")).out).toContain("saved in hosts/hv1.nix");
  expect(read("site/stacks/prod.yaml")).toBe(written);
  expect(read("calls")).toMatch(/stack init\nstack select\nconfig set\n$/);

  expect(String((await init("4", "--yes", "--add")).failure)).toMatch(/4: known_hosts lacks/);
  const trust = ["--host-key", sshFingerprint(sshKeyBlob(hopOf(4).hostKey))];
  expect(String((await init("4", "--yes", ...trust)).failure)).toMatch(/prod.yaml already exists/);
  const calls = read("calls");
  rmSync(place("site/package-lock.json"));
  const added = await init("4", "--yes", "--add", ...trust);
  expect(added.code).toBe(0);
  // Neither npm nor Pulumi has run, and only the new host's steps are left.
  expect(existsSync(place("site/package-lock.json"))).toBe(false);
  expect(read("calls")).toBe(calls);
  expect(added.out).toMatch(/saved in hosts\/hv4.nix[^]*\n {4}npx pulumi-microvm up\s*$/);
  expect(added.out).not.toMatch(/Keep a copy|is selected|kubectl --kubeconfig/);
  expect(site().model.vms.at(-1)).toMatchObject({
    name: "kw2",
    hypervisor: "hv4",
    ip: "192.0.2.213",
  });
  // The site now pins the key.
  expect((await init("4", "--yes", "--add")).out).toContain("already has these hosts");
});

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");

test("--add keeps the encoding and the line breaks of a site, or refuses", async () => {
  await init("1", "--yes");
  const file = place("site/stacks/prod.yaml");
  const text = `${read("site/stacks/prod.yaml")}# Zürich\n`;
  const added = async (bytes: Buffer): Promise<Buffer> => {
    writeFileSync(file, bytes);
    rmSync(place("site/hosts/hv2.nix"), { force: true });
    expect((await init("2", "--yes", "--add")).failure).toBeUndefined();
    return readFileSync(file);
  };
  const extended = String(await added(Buffer.from(text)));
  expect(extended).toContain("hv2:");
  for (const save of [
    (one: string) => utf16(`\uFEFF${one.replaceAll("\n", "\r\n")}`),
    (one: string) => utf16(`\uFEFF${one}`).swap16(),
    (one: string) => Buffer.from(one.replaceAll("\n", "\r")),
  ]) {
    expect(await added(save(text))).toEqual(save(extended));
  }

  writeFileSync(file, text, "latin1");
  expect(String((await init("2", "--yes", "--add")).failure)).toMatch(/prod.yaml .*Latin-1/);
  expect(readFileSync(file, "latin1")).toBe(text);
});

test.each([
  ["25.11", [], /hv1 runs NixOS 25.11.*Upgrade the host/],
  ["25.11", ["--manage-system"], /hv1 runs NixOS 25.11.*Upgrade the host.*refuses/],
  ["99.05", ["--manage-system"], /downgrade hv1 from NixOS 99.05/],
])("a host with NixOS %s gets a note, with the options %j", async (release, words, note) => {
  world.facts = { release };
  expect((await init("1", "--yes", ...words)).out).toMatch(note);
});

test.each<[string, () => unknown, RegExp]>([
  ["1", () => undefined, /no terminal/],
  ["4 --yes", () => undefined, /known_hosts lacks its host key SHA256:/],
  ["1 1 --yes", () => undefined, /same host key/],
  ["1 --yes --add", () => undefined, /no .*prod.yaml to extend/],
  ["1 --yes --name a/b", () => undefined, /--name a\/b/],
  ["1 --yes --addresses 192.0.2.9-192.0.2.1", () => undefined, /is not a range/],
  ["1 --yes --addresses 192.0.2.200-192.0.2.201", () => undefined, /found 1, the site needs 2/],
  ["1 --yes --copies 65", () => undefined, /at most 64 temporary clusters/],
  ["1 --yes --copies 2 --manage-system", () => undefined, /cannot deploy the system/],
  ["1 --yes --copies 2 -s Dev_1", () => undefined, /names of VMs cannot start/],
  ["1 --yes --copies 10 --cluster", () => undefined, /too small.*each of 10 temporary clusters/],
  ["1 --yes --copies 2 --addresses 192.0.2.20-192.0.2.22", () => undefined, /2 for each of 2/],
  ["1 --yes --operator-key /dev/null", () => undefined, /has no key/],
  ["1 2 --yes", () => (world.answering = []), /hv1 gets no answer from hv2/],
  ["1 --yes --cluster", () => (world.facts = memory(2)), /too small/],
  ["1 --yes --manage-system", () => (world.facts = { "state-version": undefined }), /stateVersion/],
  ["1 --yes", () => put("stacks", '[{"name":"organization/site/prod"}]'), /already has the stack/],
  ["1 --yes", () => put("site/flake.nix", "mine"), /already has flake.nix/],
  ["1 --yes", () => put("site/hosts/hv1.nix", "stale"), /already has hosts\/hv1.nix/],
  ["1 --yes", () => put("site/hosts", "[vms]"), /already has hosts;/],
])("init %s is refused before it writes a file: %#", async (words, prepare, reason) => {
  mkdirSync(place("site"));
  prepare();
  const files = readdirSync(place("site"), { recursive: true });
  const { failure } = await init(...words.split(" "));
  expect(failure).toMatchObject({ exitCode: 2 });
  expect(String(failure)).toMatch(reason);
  expect(readdirSync(place("site"), { recursive: true })).toEqual(files);
});

test("--add prints the entries for a site in TypeScript, and resumes with them", async () => {
  await init("1", "--yes");
  const yaml = read("site/stacks/prod.yaml");
  await init("2", "--yes", "--add");
  const { model } = site();
  rmSync(place("site/hosts/hv2.nix"));
  put("site/stacks/prod.yaml", yaml);
  const file = convertToModule(place("site/stacks/prod.yaml"));
  const text = read("site/stacks/prod.ts");

  const { out, failure } = await init("2", "--yes", "--add");
  expect(String(failure)).toContain("init cannot edit stacks/prod.ts");
  expect(read("site/stacks/prod.ts")).toBe(text);
  pasteEntries(file, out);
  expect(loadSiteWithWarnings(file).model).toEqual(model);
  expect((await init("2", "--yes", "--add")).out).toContain("saved in hosts/hv2.nix");
});
