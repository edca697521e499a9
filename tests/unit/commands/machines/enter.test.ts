/** `ssh` and `logs`: which machine, which words, and what reaches the terminal. */
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { finished } from "node:stream/promises";
import { VmConsolePrinter } from "../../../../src/commands/machines/logs";
import { runOpenSsh } from "../../../../src/commands/machines/ssh";
import { makeProgram } from "../../../../src/cli/program";
import { findMachineByName, resolveMachineAccess } from "../../../../src/commands/stack/machines";
import type { VmInventory } from "../../../../src/commands/stack/machines";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";
import { requireHostConfig } from "../../../../src/base/configSchema";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { plainLabSite } from "../../../siteFiles";
import { parseCommandLine } from "../../cli/commandLine";
import { place, run, useStandIns } from "../../cli/standIns";

useStandIns();

const HOST = { address: "192.0.2.11", user: "root", hostKey: "ssh-ed25519 AAAA" };

function inventory(hosts: Record<string, object>, vms: Record<string, string> = {}): VmInventory {
  const all = Object.entries(hosts).map(([name, more]) => [name, { ...HOST, ...more }] as const);
  return {
    config: parseProviderConfig({ hosts: JSON.stringify(Object.fromEntries(all)) }),
    vms: Object.entries(vms).map(([name, host]) => ({ name, host, address: "192.0.2.21" })),
  };
}

describe("the machine of a name", () => {
  const two = { hv1: {}, hv2: {} };
  const [onOne, onTwo] = [inventory(two, { kw1: "hv1" }), inventory(two, { kw1: "hv2" })];

  test.each<[string, VmInventory | undefined, VmInventory | undefined, string | undefined]>([
    ["before the first up", onOne, undefined, "hv1"],
    ["its first start failed", onOne, inventory(two), "hv1"],
    ["it has left the site", inventory({ hv2: {} }), onOne, "hv1"],
    ["there is no site file", undefined, onOne, "hv1"],
    ["its move is not applied", onTwo, onOne, "hv1"],
    [
      "its old host is gone",
      inventory({ ...two, hv1: { forget: true } }, { kw1: "hv2" }),
      onOne,
      "hv2",
    ],
    ["its host is renamed", inventory({ hv9: { renamedFrom: "hv1" } }), onOne, "hv9"],
    ["nobody knows it", inventory(two), inventory(two), undefined],
  ])("a VM: %s", (_, site, state, host) => {
    expect(resolveMachineAccess("kw1", site, state)?.host).toBe(host);
  });

  test("a hypervisor has the address of the site, and no object's property is one", () => {
    const site = inventory({ hv1: { address: "192.0.2.99" } });
    expect(resolveMachineAccess("hv1", site, onOne)?.config.hosts["hv1"]?.address).toBe(
      "192.0.2.99",
    );
    expect(resolveMachineAccess("constructor", site, onOne)).toBeUndefined();
  });

  test("with an empty state, the site file names the machines", async () => {
    writeFileSync(place("Pulumi.yaml"), "name: site\n");
    writeFileSync(place("lab.yaml"), plainLabSite().toString());
    writeFileSync(place("config"), JSON.stringify({ "site:site": { value: "lab.yaml" } }));
    writeFileSync(place("outputs"), JSON.stringify({ deployment: {} }));
    const flags = { directory: place(""), stack: "lab" };
    expect(await findMachineByName(makeStdioTerminal(), flags, "kw2")).toMatchObject({
      host: "hv2",
    });
    expect((await run("-s", "lab", "ssh", "kw3")).failure).toMatchObject({
      exitCode: 2,
      remedy: "Use one of: hv1, hv2, kc1, kw1, kw2",
    });
    expect((await run("-s", "lab", "logs", "hv1")).failure).toMatchObject({
      message: "hv1 is a hypervisor, not a VM",
    });
  });
});

test.each([
  ["ssh kw1", [], {}],
  ["ssh kw1 ls -l -s -C --help --version", ["ls", "-l", "-s", "-C", "--help", "--version"], {}],
  ["-s ssh ssh -t kw1 top -t", ["top", "-t"], { stack: "ssh", tty: true }],
  ["ssh kw1 --stack prod rm -- -x", ["rm", "--", "-x"], { stack: "prod" }],
  ["ssh kw1 -- ls -s", ["ls", "-s"], {}],
])("the words of: %s", async (line, command, options) => {
  const program = makeProgram(makeStdioTerminal(), "0", () => undefined);
  const ssh = program.commands.find((one) => one.name() === "ssh")?.action(() => undefined);
  await program.parseAsync(line.split(" "), { from: "user" });
  expect([ssh?.processedArgs, ssh?.optsWithGlobals()]).toEqual([["kw1", command], options]);
});

test("the secret key is in no argument, and is removed at the login", async () => {
  const script = `#!/bin/sh
echo "$2" >'${place("config-file")}'
echo "$*" >'${place("words")}'
grep -q SECRET "\${2%/*}/identity" || exit 1
for word; do case $word in LocalCommand=*) sh -c "\${word#*=}" ;; esac; done
! grep -rq SECRET "\${2%/*}" && exit 7
`;
  writeFileSync(place("ssh"), script);
  chmodSync(place("ssh"), 0o755);
  const config = { ...inventory({ hv1: {} }).config, privateKey: "SECRET" };
  const target = { config, hop: requireHostConfig(config, "hv1") };
  expect(await runOpenSsh(target, [], new AbortController().signal)).toBe(7);
  expect(readFileSync(place("words"), "utf8")).not.toContain("SECRET");
  expect(existsSync(dirname(readFileSync(place("config-file"), "utf8")))).toBe(false);
});

test("a console cannot control the terminal, however its bytes arrive", async () => {
  const text = "[\u001b[0;32m OK \u001b[0m] ü\r\n\u001b]0;title\u0007a\u009b2J\u202eb\n\u001b[31";
  const lines: string[] = [];
  const output = new VmConsolePrinter({ print: (line) => void lines.push(line) });
  for (const byte of Buffer.from(text)) output.write(Buffer.of(byte));
  await finished(output.end());
  expect(lines).toEqual(["[ OK ] ü", "a b", ""]);
});

test("help lists the commands in the order of use, with examples that parse", async () => {
  const { out } = await run("--help");
  expect(out).toMatch(/^ {2}doctor .*^ {2}kubeconfig .*^ {2}ssh .*^ {2}preview .*^ {2}restore /ms);
  const { commands } = makeProgram(makeStdioTerminal(), "0", () => undefined);
  // Only the scripts of completion call `complete`.
  for (const command of commands.filter((one) => one.name() !== "complete")) {
    const help = (await run(command.name(), "--help")).out;
    const examples = [...help.matchAll(/^ {2}pulumi-microvm (.*?)(?:(?: {2}| [>|]).*)?$/gm)];
    expect([command.name(), examples.length > 0]).toEqual([command.name(), true]);
    for (const [, words = ""] of examples) await parseCommandLine(words.split(" "));
  }
});
