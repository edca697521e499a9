/** What `doctor` misses on this machine and on hypervisors, with stand-ins for both. */
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { PluginInfo } from "@pulumi/pulumi/proto/plugin_pb";
import { ResourceProviderService } from "@pulumi/pulumi/proto/provider_grpc_pb";
import { parseDocument } from "yaml";
import { checkAddOnTools } from "../../../../../src/commands/setup/doctor/addOns";
import { checkHostRequirements } from "../../../../../src/commands/setup/doctor/hosts";
import { checkProxySettings } from "../../../../../src/commands/setup/doctor/local";
import {
  checkLanguageHost,
  checkPulumiPlugins,
  requiredPulumiPlugin,
} from "../../../../../src/commands/setup/doctor/plugins";
import { checkRecoveryTools } from "../../../../../src/recovery/commands/doctor";
import { checkOptionalPrograms } from "../../../../../src/commands/terminal/programs";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import { findProgram } from "../../../../../src/base/programs";
import { labSiteFile } from "../../../../../dev/lab/stack/site";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { MachineClient } from "../../../../../src/clients/host/host";
import type { SiteModel } from "../../../../../src/site/model";
import { read } from "../../../../documents";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { parseSite, plainLabSite } from "../../../../siteFiles";
import { place, run, useStandIns } from "../../../cli/standIns";

/** Before a test puts a stand-in for Git on PATH. */
const RUN_GIT = `exec '${findProgram("git")?.file ?? ""}' "$@"`;

useStandIns();

function program(name: string, text: string): void {
  writeFileSync(place(name), `#!/bin/sh\n${text}\n`);
  chmodSync(place(name), 0o755);
}

async function missing(tree?: string): Promise<string[]> {
  const gitOps = {
    branch: "main",
    settings: {},
    seeds: [],
    ...(tree !== undefined && { tree: { directory: tree, path: "." } }),
  };
  return (await checkAddOnTools(place(""), "prod", gitOps)).map(({ what }) => what);
}

test("add-ons need Helm 4", async () => {
  program("helm", "echo v3.20.1+g1234567");
  expect(await missing()).toEqual(["Helm 3.20.1 is too old"]);
  program("helm", "echo v4.2.4+g1234567");
  expect(await missing()).toEqual([]);
});

test("the remedy for an old Helm that the stack names is not another Helm on PATH", async () => {
  program("old-helm", "echo v3.20.1+g1234567");
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  writeFileSync(place("config"), JSON.stringify({ "site:helm": { value: place("old-helm") } }));
  writeFileSync(place("before"), `[ "$2" != get ] || exec echo '${place("old-helm")}'`);
  const gitOps = { branch: "main", settings: {}, seeds: [] };
  const [finding] = await checkAddOnTools(place(""), "prod", gitOps);
  expect(finding?.remedy).toContain("pulumi config rm helm");
});

test("a tree needs kubectl, and sops if files of it are encrypted", async () => {
  const tree = place("tree");
  mkdirSync(tree);
  program("helm", "echo v4.2.4+g1234567");
  program("git", RUN_GIT);
  // Nothing but the stand-ins.
  process.env["PATH"] = place("");
  expect(await missing(tree)).toEqual(["neither kubectl nor kustomize is on PATH"]);
  writeFileSync(place("tree/secret.yaml"), "data: ENC[AES256_GCM,data:x]\n");
  expect(await missing(tree)).toContain("sops is not on PATH");
});

test("a recovery needs age for backups on the hosts, and also restic for a bucket", async () => {
  process.env["PATH"] = place("");
  const site = parseDocument(read("templates/site/stacks/prod.yaml"));
  const packages = async (): Promise<unknown[]> => {
    const findings = await checkRecoveryTools(parseSite(site.toString(), "stacks/prod.yaml"));
    return findings.map(({ remedy }) => /#(.*)'/.exec(remedy)?.[1]);
  };
  expect(await packages()).toEqual(["age"]);
  site.setIn(["cluster", "backup", "bucket"], "s3:https://s3.example.org/backups");
  expect(await packages()).toEqual(["restic", "age"]);
  for (const name of ["restic", "age"]) program(name, "");
  expect(await packages()).toEqual(["restic"]);
  program("restic", "echo restic 0.18.1 compiled with go1.25");
  expect(await packages()).toEqual([]);
  for (const name of ["restic", "age"]) rmSync(place(name));
});

describe("plugins", () => {
  function lab(): SiteModel {
    const site = parseDocument(readFileSync(labSiteFile, "utf8"));
    site.setIn(["gitops", "tree"], place(""));
    site.setIn(["gitops", "path"], ".");
    site.setIn(["gitops", "flux", "manifests"], "pulumi");
    return parseSite(site.toString(), labSiteFile);
  }

  /** A Pulumi alone in a directory, which prints this. */
  function pulumiPrints(name: string, data: unknown): string {
    mkdirSync(place(name));
    program(`${name}/pulumi`, `echo '${JSON.stringify(data)}'`);
    return (process.env["PATH"] = place(name));
  }

  const servers: grpc.Server[] = [];
  afterAll(() => servers.forEach((server) => server.forceShutdown()));

  async function pluginOnPath(directory: string, version: string): Promise<void> {
    const server = new grpc.Server();
    servers.push(server);
    server.addService(ResourceProviderService, {
      getPluginInfo: (_: unknown, done: grpc.sendUnaryData<PluginInfo>) =>
        done(null, new PluginInfo().setVersion(version)),
    });
    const bind = promisify(server.bindAsync.bind(server));
    const port = await bind("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
    program(`${directory}/pulumi-resource-command`, `echo ${port}`);
  }

  test("an older plugin on PATH hides the one in the cache", async () => {
    const directory = pulumiPrints("both", [
      { ...requiredPulumiPlugin("command"), kind: "resource" },
    ]);
    await pluginOnPath("both", "v0.11.1");
    const [finding] = await checkPulumiPlugins(directory, undefined);
    expect(finding?.what).toContain("command on PATH is 0.11.1");
    rmSync(/^Uninstall (\S+),/.exec(finding?.remedy ?? "")?.[1] ?? "");
    expect(await checkPulumiPlugins(directory, undefined)).toEqual([]);
  });

  test("only the exact version counts, and the remedy also works without access", async () => {
    const directory = pulumiPrints("old", [
      { name: "command", kind: "resource", version: "0.9.0" },
    ]);
    const [finding, ...others] = await checkPulumiPlugins(directory, undefined);
    expect(finding?.remedy).toMatch(/install resource command (\S+) --file \S+-v\1-\S+\.tar\.gz$/);
    expect(others).toEqual([]);
  });

  test("Gitea needs kubernetes; PATH and Pulumi.yaml can provide a plugin", async () => {
    const directory = pulumiPrints("empty", []);
    await pluginOnPath("empty", "v1.10.0");
    expect((await checkPulumiPlugins(directory, lab())).map(({ what }) => what)).toEqual([
      expect.stringMatching(/plugin kubernetes 4\.\d+\.\d+ is not installed/),
    ]);
    writeFileSync(place("empty/Pulumi.yaml"), "plugins: { providers: [{ name: kubernetes }] }");
    expect(await checkPulumiPlugins(directory, lab())).toEqual([]);
  });

  test("the language host, and the programs of the operator", async () => {
    const errors = ["no language plugin pulumi-language-nodejs found"];
    const directory = pulumiPrints("bare", { errors });
    expect(await checkLanguageHost(directory)).toHaveLength(1);
    program("bare/pulumi-language-nodejs", "");
    expect(await checkLanguageHost(directory)).toEqual([]);
    const packages = checkOptionalPrograms(lab()).map(({ remedy }) => /#(.*)'/.exec(remedy)?.[1]);
    expect(packages).toEqual(["kubectl", "age", "fluxcd"]);
  });
});

test("without a project, it names the cause and its remedy, and not the site file", async () => {
  const { out } = await run("-C", "/", "-s", "prod", "doctor", "--no-hosts");
  expect(out).toMatch(/there is no Pulumi.yaml in \/, .*\n {2}Run it in your repository/);
});

test("without Pulumi, it does not look for the site of the stack", async () => {
  process.env["PATH"] = "/nonexistent";
  const { out } = await run("-C", "/", "-s", "prod", "doctor");
  expect(out).toContain("Pulumi is not on PATH");
  expect(out).not.toContain("Pulumi.yaml");
});

test.each<[NodeJS.ProcessEnv, string[]]>([
  [{}, []],
  [{ HTTPS_PROXY: "http://proxy:3128" }, []],
  [{ https_proxy: "https://proxy:3128" }, []],
  [{ https_proxy: "http://proxy:3128" }, ["https_proxy"]],
  [{ http_proxy: "http://proxy:3128", no_proxy: "localhost, 127.0.0.1" }, ["http_proxy"]],
  [{ https_proxy: "http://proxy:3128", no_proxy: "localhost,127.0.0.1" }, []],
  [{ https_proxy: "http://proxy:3128", no_proxy: "127.0.0.0/8" }, []],
  [{ https_proxy: "http://proxy:3128", no_proxy: "x", no_grpc_proxy: "127.0.0.1" }, []],
])("Pulumi's own connections must not use a proxy: %j", (environment, names) => {
  expect(checkProxySettings(environment).map(({ what }) => what)).toEqual(
    names.map((name) => `Pulumi connects to itself through the proxy in ${name}, which fails`),
  );
});

describe("a hypervisor without the units for VMs", () => {
  const units = [
    "units: microvm@.service is not installed",
    "units: microvm-tap-interfaces@.service is not installed",
    "units: microvm-virtiofsd@.service is not installed",
  ];
  const NIXOS = "system\tcurrent\t/nix/store/a-nixos";
  const SWITCHED = "record\tsystems\tnixos\t{}";
  const ROLLED_BACK = "rolled-back\t/nix/store/b-nixos";
  const NOTE = "hv1: the next up installs the site's system, then checks again";
  const card = "bridge: the host has no interface eno1";

  test.each<[string, string, string[], string[], string[]]>([
    ["its system is not managed", "", [NIXOS], [], units],
    ["up installs its system", "system: {}", [NIXOS], [NOTE], []],
    ["its card is missing", "system: {}", [NIXOS, "interfaces\tlo eno2"], [NOTE], [card]],
    ["up has installed its system", "system: {}", [NIXOS, SWITCHED], [], units],
    ["up has rolled back", "system: {}", [NIXOS, SWITCHED, ROLLED_BACK], [NOTE], []],
    ["it does not run NixOS", "system: {}", [], [], units],
  ])("%s", async (_, system, more, noted, missing) => {
    const lab = plainLabSite().toString();
    const text = lab.replace("    nic: eno1\n", `    nic: eno1\n    ${system}\n`);
    const { hypervisors, ...model } = parseSite(text, "/site/stacks/lab.yaml");
    const lines = healthyFacts().map((line) => line.replace("@.service\tinstalled", "@.service\t"));
    const facts = parseHostFacts("hv1", [...more, ...lines], Date.now() / 1000);
    const spy = jest.spyOn(MachineClient.prototype, "read").mockResolvedValue(facts);
    const notes: string[] = [];
    const terminal = { ...makeStdioTerminal(), note: (line: string) => void notes.push(line) };
    const site = { ...model, hypervisors: hypervisors.slice(0, 1), vms: [] };
    const found = await checkHostRequirements(terminal, place(""), "prod", site);
    spy.mockRestore();
    expect(notes).toEqual(noted);
    expect(found.map(({ what }) => what)).toEqual(missing);
  });
});
