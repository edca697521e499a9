/** A guest's SSH host key as a secret of the stack: the command, and what `up` does with it. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { delimiter } from "node:path";
import { guestKeyCommand } from "../../src/commands/machines/guestKey";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { GuestHostKey } from "../../src/contract/guestKey";
import { errorText } from "../../src/base/errors";
import { SecretValue } from "../../src/base/wire";
import { followRemedy } from "../remedies/follow";
import { STOPPED, box, host, key as login, operator, remove } from "./remedies/site";
import { stack, useSite, useStack } from "./remedies/site";
import type { Site } from "./remedies/site";

useStack();

const [OURS, OTHER] = [
  new GuestHostKey(Buffer.alloc(32, 1)),
  new GuestHostKey(Buffer.alloc(32, 2)),
];
const fileOf = (vm: string): string => box.path("microvms", vm, "etc/ssh/ssh_host_ed25519_key");
const keyOf = (vm: string): string | undefined =>
  GuestHostKey.parse(fs.readFileSync(fileOf(vm), "utf8"))?.publicKey;
const withKey = (key: GuestHostKey, vm = {}): Site => ({
  vm: { guestKey: key.privateText("x"), ...vm },
});

function putOnHost(key: GuestHostKey): void {
  fs.writeFileSync(fileOf("kc1"), key.privateText("kc1"));
  fs.writeFileSync(`${fileOf("kc1")}.pub`, `${key.publicKey} root@kc1\n`);
}

beforeEach(() => {
  fs.rmSync(box.path("bin", "ssh-keygen"));
  putOnHost(OTHER);
});

describe("up", () => {
  test("installs the key before the first start, and keeps no copy", async () => {
    const site = { ...withKey(OURS), name: "web", volumes: {} };
    await operator.up({ vm: null });
    await operator.up(site);
    expect([keyOf("web"), fs.statSync(fileOf("web")).mode & 0o777]).toEqual([
      OURS.publicKey,
      0o600,
    ]);
    const { inputs, outputs } = stack.state.get("MicroVm web") ?? {};
    expect(outputs?.["guestHostKey"]).toBe(OURS.publicKey);
    for (const map of [inputs, outputs]) expect(map?.["guestKey"]).toBeInstanceOf(SecretValue);
    const text = OURS.privateText("web");
    const parts = [text.split("\n")[4] ?? "", Buffer.from(text).toString("base64")];
    const patterns = parts.flatMap((part) => ["-e", part]);
    const found = execFileSync("grep", ["-rlF", ...patterns, box.root], { encoding: "utf8" });
    expect(found.trim()).toBe(fileOf("web"));
    await operator.expectEmptyPreview(site);
  });

  test("has nothing to do for the present key, and corrects its public file", async () => {
    await operator.expectEmptyPreview(withKey(OTHER));
    fs.writeFileSync(`${fileOf("kc1")}.pub`, `${OURS.publicKey}\n`);
    await operator.up(withKey(OTHER));
    await operator.expectEmptyPreview(withKey(OTHER));
  });

  test("keeps another key until it is deleted", async () => {
    await stack.refresh();
    const previewed = await stack.dryRun(useSite(withKey(OURS))).catch(errorText);
    expect(previewed).toContain("has another SSH host key than the stack's secret");
    await followRemedy(operator, {
      refused: withKey(OURS),
      says: ["/kc1/etc/ssh has another SSH host key", "set running: false and run up, delete"],
      steps: [
        withKey(OURS, STOPPED),
        () => expect(keyOf("kc1")).toBe(OTHER.publicKey),
        () => fs.rmSync(fileOf("kc1")),
        withKey(OURS),
      ],
    });
    expect(keyOf("kc1")).toBe(OURS.publicKey);
  });
});

describe("pulumi-microvm guest-key", () => {
  const { PATH = "" } = process.env;
  /** Each value of the configuration is a file. */
  const PULUMI = `#!/bin/sh
echo "$*" >>calls
case "$1 $2" in
  'config set') cat >"config/$4" ;;
  'config rm') rm "config/$3" ;;
  'config get') cat "config/$3" ;;
  'stack export') cat state ;;
  *)
    for file in config/*; do
      value=$(awk -v ORS='\\\\n' 1 "$file")
      printf '%s"model:%s":{"value":"%s"}' "\${comma:-{}" "\${file#*/}" "$value"
      comma=,
    done
    echo '}' ;;
esac
`;
  const project = (name: string): string => box.path("project", name);
  const secret = (vm: string): string => project(`config/guestKey-${vm}`);
  const stored = (vm: string) => GuestHostKey.parse(fs.readFileSync(secret(vm), "utf8"));
  const store = (vm: string, key: GuestHostKey) =>
    fs.writeFileSync(secret(vm), key.privateText(vm));
  let notes: string[];

  function writeSite(vms: Record<string, object>, more = {}): void {
    const { port, hostKey } = host.ssh;
    const hv1 = { address: "127.0.0.1", ssh: { port, hostKey }, nic: "eno1", ...more };
    const all = Object.entries(vms).map(([name, keys], index): [string, object] => [
      name,
      { hypervisor: "hv1", vcpu: 1, memory: "1GiB", ip: `192.0.2.${31 + index}`, ...keys },
    ]);
    const hypervisors = { hv1: { ...hv1, hostIp: "192.0.2.11/24" } };
    const site = {
      flake: "path:.",
      ssh: { agent: false },
      hypervisors,
      vms: Object.fromEntries(all),
    };
    fs.writeFileSync(project("stacks/lab.yaml"), JSON.stringify(site));
  }

  async function run(vms: string[], flags = {}): Promise<string[]> {
    const lines: string[] = [];
    notes = [];
    const terminal: Terminal = {
      print: (text) => void lines.push(text),
      note: (text) => void notes.push(text),
      paint: (_, text) => text,
      during: (_, work) => work(),
    };
    const place = { directory: project(""), stack: "lab" };
    await guestKeyCommand(terminal, vms, { ssh: false, fromHost: false, ...place, ...flags });
    return lines;
  }

  beforeEach(() => {
    for (const name of ["bin", "config", "stacks"])
      fs.mkdirSync(project(name), { recursive: true });
    fs.writeFileSync(project("bin/pulumi"), PULUMI, { mode: 0o755 });
    fs.writeFileSync(project("Pulumi.yaml"), "name: model");
    fs.writeFileSync(project("config/sshPrivateKey"), login.privateKey);
    fs.writeFileSync(project("state"), '{"deployment":{}}');
    process.env["PATH"] = `${project("bin")}${delimiter}${PATH}`;
    writeSite({ kc1: {}, web: {} });
  });
  afterEach(() => void (process.env["PATH"] = PATH));

  test("makes a key for a new VM, takes that of a present one, and can be repeated", async () => {
    const lines = await run(["web", "kc1"]);
    expect(lines).toEqual([`web ${stored("web")?.recipient ?? ""}`, `kc1 ${OTHER.recipient}`]);
    expect(await run(["web", "kc1"])).toEqual(lines);
    expect(await run(["kc1"], { ssh: true })).toEqual([OTHER.publicKey]);
    const changes = fs.readFileSync(project("calls"), "utf8").match(/^config (set|rm) .*/gm);
    const options = "--non-interactive --color=never --stack=lab";
    expect(changes).toEqual(
      ["web", "kc1"].map((vm) => `config set --secret guestKey-${vm} ${options}`),
    );
  });

  test("prints no secret that the VM does not have, and stores nothing then", async () => {
    store("kc1", OURS);
    await expect(run(["web", "kc1"])).rejects.toThrow("guest-key --from-host kc1");
    expect(fs.existsSync(secret("web"))).toBe(false);
    expect(await run(["kc1"], { fromHost: true })).toEqual([OTHER.recipient]);
    expect(stored("kc1")?.publicKey).toBe(OTHER.publicKey);
  });

  test("follows a rename, on the host and in the secrets", async () => {
    writeSite({ web: { renamedFrom: "kc1" } });
    expect(await run(["web"])).toEqual([OTHER.recipient]);
    fs.renameSync(secret("web"), secret("kc1"));
    expect(await run(["web"])).toEqual([OTHER.recipient]);
    expect(fs.readdirSync(project("config")).sort()).toEqual(["guestKey-web", "sshPrivateKey"]);
  });

  test("without the host, makes a key only for a VM that the state does not have", async () => {
    const provider = { urn: "urn:pulumi:lab::model::p::p", type: "pulumi:providers:microvm" };
    const outputs = { name: "kc1", guestHostKey: OTHER.publicKey };
    const resources = [
      { ...provider, inputs: { hosts: "{}" } },
      { urn: "", type: "microvm:index:MicroVm", outputs },
    ];
    fs.writeFileSync(project("state"), JSON.stringify({ deployment: { resources } }));
    writeSite({ kc1: {}, web: {} }, { maintenance: true });
    await expect(run(["kc1"])).rejects.toThrow("kc1 has a key already, which cannot be read: hv1");
    store("kc1", OTHER);
    expect(await run(["kc1", "web"])).toHaveLength(2);
    expect(notes).toContainEqual(expect.stringContaining("the hypervisor of web was not read"));
  });

  test.each<[string, () => unknown]>([
    ["is not an Ed25519 private key", () => fs.writeFileSync(fileOf("kc1"), "")],
    [
      "VM kc1 runs, but /var/lib/microvms/kc1/etc/ssh/ssh_host_ed25519_key is missing",
      () => {
        fs.renameSync(fileOf("kc1"), box.path("elsewhere"));
        fs.symlinkSync(box.path("elsewhere"), fileOf("kc1"));
      },
    ],
    ["no stack has a record of it", () => remove("state/vms/kc1.json")()],
    [
      "belongs to urn:pulumi:other::",
      () =>
        execFileSync("sed", ["-i", "s/pulumi:lab/pulumi:other/", box.path("state/vms/kc1.json")]),
    ],
    ["the secret guestKey-kc1 is not", () => fs.writeFileSync(secret("kc1"), "text")],
    ["the site has no VM kc1; did you mean kc2?", () => writeSite({ kc2: {} })],
  ])("refuses: %s", async (reason, arrange) => {
    arrange();
    await expect(run(["kc1"])).rejects.toThrow(reason);
  });
});
