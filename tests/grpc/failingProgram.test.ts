/**
 * Runs programs with a failing resource as the engine does, and checks the messages and the time.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify, stripVTControlCharacters } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";
import { EngineService } from "@pulumi/pulumi/proto/engine_grpc_pb";
import { LogSeverity } from "@pulumi/pulumi/proto/engine_pb";
import type { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { ResourceMonitorService } from "@pulumi/pulumi/proto/resource_grpc_pb";
import type {
  RegisterResourceOutputsRequest,
  RegisterResourceRequest,
} from "@pulumi/pulumi/proto/resource_pb";
import {
  RegisterResourceResponse,
  Result,
  SupportsFeatureResponse,
} from "@pulumi/pulumi/proto/resource_pb";
import { byName, soakTest } from "../selection";
import { useInstallation } from "./installation";

const installed = useInstallation();

const messages: string[] = [];
/** `TYPE NAME` of each resource that the program has registered. */
const registered: string[] = [];
/** Those of our provider that came with a position or a stack trace. */
const located: string[] = [];
/** Outputs of the stack. */
let outputs: unknown;
/** The resource that fails: `TYPE NAME`. */
let failing = "";
/** The resource whose creation `--target` skips. */
let untargeted = "";
/** The program has told the engine that it is complete, which starts the deletions. */
let isComplete = false;
let engine: grpc.Server;
let address: string;
let directory: string;

/** Answers a call. Other calls of the SDK are not implemented, as in an older engine. */
function answer<Request, Response>(
  make: (request: Request) => Response,
): grpc.handleUnaryCall<Request, Response> {
  return (call, callback) => callback(null, make(call.request));
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "program-"));
  // Otherwise the SDK warns.
  writeFileSync(join(directory, "package.json"), "{}");
  const { log } = EngineService;
  engine = new grpc.Server();
  engine.addService(
    { log },
    {
      log: answer((request: LogRequest) => {
        const isDebug = request.getSeverity() === LogSeverity.DEBUG;
        if (!isDebug) messages.push(request.getMessage());
        return new Empty();
      }),
    },
  );
  engine.addService(ResourceMonitorService, {
    signalAndWaitForShutdown: answer(() => {
      isComplete = true;
      return new Empty();
    }),
    supportsFeature: answer(() => new SupportsFeatureResponse()),
    registerResource: answer((request: RegisterResourceRequest) => {
      const response = new RegisterResourceResponse();
      response.setUrn(`urn:pulumi:s::p::${request.getType()}::${request.getName()}`);
      response.setId(request.getCustom() ? request.getName() : "");
      response.setObject(request.getObject());
      const resource = `${request.getType()} ${request.getName()}`;
      registered.push(resource);
      const hasFrames = (request.getStacktrace()?.getFramesList().length ?? 0) > 0;
      const isOurs = resource.startsWith("microvm:index:");
      if (isOurs && (hasFrames || request.hasSourceposition())) located.push(resource);
      if (resource === failing) response.setResult(Result.FAIL);
      if (resource === untargeted) response.setUnknown(true).setId("").clearObject();
      return response;
    }),
    registerResourceOutputs: answer((request: RegisterResourceOutputsRequest) => {
      if (request.getUrn().includes(":Stack::")) outputs = request.getOutputs()?.toJavaScript();
      return new Empty();
    }),
  });
  address = await new Promise<string>((done, fail) =>
    engine.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) =>
      error ? fail(error) : done(`127.0.0.1:${port}`),
    ),
  );
});
beforeEach(() => {
  messages.length = 0;
  registered.length = 0;
  outputs = undefined;
  failing = "";
  untargeted = "";
  isComplete = false;
});
afterAll(() => {
  engine.forceShutdown();
  rmSync(directory, { recursive: true });
});

/** The SDK exits with this code if the program has failed and its errors were reported. */
const FAILED = 32;

/** For each run, on a busy machine. */
const LIMIT_MS = 150_000;
jest.setTimeout(3 * LIMIT_MS);

/** Makes Node compile the SDK only for the first program. */
const cachingEnvironment = (): NodeJS.ProcessEnv => ({
  ...process.env,
  NODE_COMPILE_CACHE: join(directory, "compiled"),
});

/** Expects the program to end with this code. `first` runs before the SDK. */
async function run(program: string, expected: number, first = ""): Promise<void> {
  const file = join(directory, "index.js");
  writeFileSync(file, program);
  const preload = join(directory, "first.js");
  writeFileSync(preload, first);
  const runner = join(installed, "node_modules", "@pulumi", "pulumi", "cmd", "run");
  const options = ["--project=p", "--stack=s", `--pwd=${installed}`];
  const words = [runner, `--monitor=${address}`, `--engine=${address}`, ...options, file];
  const env = { ...cachingEnvironment(), PULUMI_CONFIG: "{}", PULUMI_NODEJS_TYPESCRIPT: "false" };
  const code = await new Promise((done) =>
    execFile(
      process.execPath,
      ["-r", preload, ...words],
      { env, cwd: installed, timeout: LIMIT_MS },
      (error) => done(error === null ? 0 : (error.code ?? error.signal)),
    ),
  );
  expect(code).toBe(expected);
}

/** Runs the program as an inline program of the Automation API. Returns the error of the run. */
async function runInline(program: string): Promise<string> {
  const file = join(directory, "inline.js");
  const sdk = join(installed, "node_modules", "@pulumi", "pulumi");
  const host = `
    const { LanguageServer } = require(${JSON.stringify(join(sdk, "automation", "server.js"))});
    const { RunRequest } = require(${JSON.stringify(join(sdk, "proto", "language_pb.js"))});
    const request = new RunRequest();
    request.setProject("p");
    request.setStack("s");
    request.setArgsList(["${address}"]);
    request.setMonitorAddress("${address}");
    new LanguageServer(module.exports).run({ request }, (error) => {
      if (error) console.log(error.message);
    });
  `;
  writeFileSync(file, program + host);
  const options = { cwd: installed, env: cachingEnvironment(), timeout: LIMIT_MS };
  const { stdout } = await promisify(execFile)(process.execPath, [file], options);
  return stdout;
}

soakTest("its error contains the whole stack trace, with the right paths of the SDK", async () => {
  await run(
    `
    require(${JSON.stringify(join(installed, "bin", "components", "sdk", "diagnostics.js"))});
    Error.stackTraceLimit = 30;
    function build() { throw new Error("no such rack"); }
    module.exports = async () => build();
  `,
    FAILED,
  );
  const shown = stripVTControlCharacters(messages.join("\n"));
  expect(shown).toContain("Error: no such rack");
  expect(shown).toContain(`at build (${directory}/index.js:4:`);
  // Without the second directory, Node would take a minute to print this line.
  expect(shown).toContain("node_modules/@pulumi/pulumi/resource.ts:");
});

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const SITE = `
flake: path:/flake
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: 192.0.2.11/24,
         system: {} }
  hv2: { address: 192.0.2.12, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: 192.0.2.12/24 }
vms:
  kw1: { hypervisor: hv1, vcpu: 1, memory: 1GiB, ip: 192.0.2.31, mac: "02:00:00:00:00:31",
         volumes: { var: { size: 1GiB } } }
  kw2: { hypervisor: hv2, vcpu: 1, memory: 1GiB, ip: 192.0.2.32, mac: "02:00:00:00:00:32" }
`;

/** A site with an evaluated flake. The engine responds as with --continue-on-error. */
const ofSite = (): string => `
  require(${JSON.stringify(join(installed, "bin", "components", "sdk", "diagnostics.js"))});
  const { Site } = require(${JSON.stringify(join(installed, "bin", "components", "site.js"))});
  const load = require(${JSON.stringify(join(installed, "bin", "src", "site", "load.js"))});
  const it = { drvPath: "/nix/store/x.drv", outPath: "/nix/store/x" };
  const machine = { runner: it, toplevel: it, closureInfo: it, hardware: "h", packages: {} };
  const hypervisors = { hv1: { toplevel: it, packages: {}, bootHash: "" } };
  const built = { version: 1, machines: { kw1: machine, kw2: machine }, hypervisors };
  const site = ${JSON.stringify(SITE)};
  module.exports = async () => {
    const { model } = load.parseSiteWithWarnings(site, "/s");
    const { hypervisors, vms } = new Site("s", { model, built });
    return { hypervisors, vms };
  };
`;

const FAILURES: [name: string, resource: string, what: string, notRegistered: string[]][] = [
  ["a system", "microvm:index:NixosSystem hv1", "The system of hv1", ["Hypervisor hv1"]],
  ["a hypervisor", "microvm:index:Hypervisor hv1", "Hypervisor hv1", ["Volume kw1-var"]],
  ["a volume", "microvm:index:Volume kw1-var", "A volume of kw1", []],
  ["a closure", "microvm:index:NixClosure kw1", "The closure of kw1", []],
];

test.each(byName(FAILURES, ([name]) => name, ["a system", "a volume"]))(
  "if %s fails, one short message is logged and its dependents are not registered",
  async (_, resource, what, notRegistered) => {
    failing = resource;
    // If the program succeeded, the engine would delete what is not registered.
    await run(ofSite(), FAILED);
    expect(messages).toEqual([`${what} failed; resources that depend on it were skipped`]);
    for (const one of [...notRegistered, "MicroVm kw1"]) {
      expect(registered).not.toContain(`microvm:index:${one}`);
    }
    expect(registered).toContain("microvm:index:MicroVm kw2");
    // The engine 3.280 would print the frames under the failure.
    expect(located).toEqual([]);
    expect(outputs).toMatchObject({
      vms: { kw1: { address: "192.0.2.31", hypervisor: "hv1" }, kw2: { running: true } },
    });
    expect(outputs).not.toHaveProperty("vms.kw1.running");
  },
);

test("a checkout that is behind ends the program before any host is registered", async () => {
  const file = join(directory, "site.yaml");
  writeFileSync(file, SITE);
  const commands = `git init -b main && git add site.yaml
    commit() { git -c user.name=A -c user.email=a@example.org commit --allow-empty -m "$1"; }
    commit older && git branch older && commit newer
    git checkout older && git branch --set-upstream-to=main`;
  const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null" };
  await promisify(execFile)("sh", ["-ec", commands], { cwd: directory, env });
  const project = JSON.stringify(join(installed, "bin", "components", "project", "project.js"));
  const model = `const model = require(${project}).readSiteInProgram(${JSON.stringify({ file })});`;
  // This engine does not list the state, so any resource may be about to go.
  await run(ofSite().replace(/const \{ model \} = .*/, model), FAILED);
  expect(messages.filter((one) => one.includes("the checkout is behind"))).toHaveLength(1);
  expect(registered.filter((one) => /microvm:index:|providers:/.test(one))).toEqual([]);
  expect(isComplete).toBe(false);
});

test("the stack outputs of a failed VM have no values, and the program succeeds", async () => {
  failing = "microvm:index:MicroVm kw1";
  await run(ofSite(), 0);
  expect(messages).toEqual([]);
  expect(outputs).toMatchObject({
    vms: { kw1: { address: "192.0.2.31" }, kw2: { running: true } },
  });
  expect(outputs).not.toHaveProperty("vms.kw1.running");
});

test("a creation that --target skips is no failure", async () => {
  untargeted = "microvm:index:NixClosure kw1";
  await run(ofSite(), 0);
  expect(messages).toEqual([]);
  expect(registered).toContain("microvm:index:MicroVm kw1");
  expect(isComplete).toBe(true);
});

test.each([
  ["before its site", "await never"],
  ["in the inputs of a resource", 'new Volume("v", { host: never })'],
])("a program that waits for ever %s does not count as complete", async (_, statement) => {
  const program = `
    const { Volume } = require(${JSON.stringify(join(installed, "bin", "library.js"))});
    const never = new Promise(() => undefined);
    module.exports = async () => { ${statement}; };
  `;
  await run(program, 1);
  expect(isComplete).toBe(false);
});

test("an inline program is refused, because the engine would delete what it skips", async () => {
  expect(await runInline(ofSite())).toMatch(/^pulumi-microvm requires a process of its own/);
  expect(registered.filter((one) => one.includes("microvm:index:"))).toEqual([]);
});

describe("with an SDK whose internals have changed", () => {
  /** Code that replaces a name in each file of the SDK that Node loads. */
  const renaming = (name: string): string => `
    const { prototype } = require("node:module");
    const compile = prototype._compile;
    prototype._compile = function (text, file, ...more) {
      if (file.includes("/@pulumi/pulumi/")) text = text.replace(/\\b${name}\\b/g, "renamed");
      return compile.call(this, text, file, ...more);
    };
  `;
  const UNSUPPORTED = /^with this version of @pulumi\/pulumi, .* deletes no VM/;

  test("a failure is found without the field isKnown", async () => {
    failing = "microvm:index:Hypervisor hv1";
    await run(ofSite(), FAILED, renaming("isKnown"));
    expect(messages).toEqual([expect.stringMatching(/^Hypervisor hv1 failed/)]);
    expect(registered).not.toContain("microvm:index:Volume kw1-var");
    expect(registered).toContain("microvm:index:MicroVm kw2");
  });

  test("a program is refused without asyncLocalStorage", async () => {
    await run(ofSite(), FAILED, renaming("asyncLocalStorage"));
    expect(messages).toEqual([expect.stringMatching(UNSUPPORTED)]);
    expect(registered.filter((one) => one.includes("microvm:index:"))).toEqual([]);
  });

  test("an inline program is refused if the SDK does not use that variable", async () => {
    const unused = `global.asyncLocalStorage = new (require("async_hooks").AsyncLocalStorage)();`;
    expect(await runInline(renaming("asyncLocalStorage") + unused + ofSite())).toMatch(UNSUPPORTED);
    expect(registered.filter((one) => one.includes("microvm:index:"))).toEqual([]);
  });

  test("a site is deployed without the internal files, and without the patches", async () => {
    const bin = join(installed, "bin");
    const changed = `
      const { prototype, createRequire } = require("node:module");
      const ours = createRequire(${JSON.stringify(`${bin}/`)});
      Object.freeze(ours("@pulumi/pulumi/log"));
      const load = prototype.require;
      prototype.require = function (id) {
        if (/^@pulumi.*(debuggable|_pb)$/.test(id)) throw new Error("no such file");
        return load.call(this, id);
      };
      ours("./library");
      ours("./components/sdk/lastState").keepLastStackOutputs();
    `;
    await run(`{${changed}}${ofSite()}`, 0);
    expect(messages).toEqual([]);
    expect(outputs).toMatchObject({ vms: { kw1: { running: true }, kw2: { running: true } } });
  });
});
