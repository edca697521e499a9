/** Sites in TypeScript, each run by its real process. MODEL_SEED selects other sites. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as fc from "fast-check";
import { stringify } from "yaml";
import { siteFilesByStack } from "../../../../src/base/stackFiles";
import { checkout } from "../../../../dev/lab/paths";
import { loadSiteWithWarnings, siteFileDigest } from "../../../../src/site/load";
import type { LoadedSite } from "../../../../src/site/load";
import { runSiteModule } from "../../../../src/site/module/run";
import { findDeleteProtection } from "../../../../src/site/protection";
import { findStackSiteFile, loadStackSite } from "../../../../src/site/stack";
import { SOAK } from "../../../selection";
import { anyText } from "../../../anyText";

const hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const hv1 = { address: "192.0.2.11", ssh: { hostKey }, nic: "eno1", hostIp: "192.0.2.11/24" };
const web = { hypervisor: "hv1", profile: "node", ip: "192.0.2.21" };
const BASE = {
  flake: "..",
  network: { gateway: "192.0.2.1", nameservers: ["192.0.2.1"] },
  profiles: {
    node: { vcpu: 2, memory: "4GiB", volumes: { var: { size: "20GiB", mountPoint: "/var" } } },
  },
  hypervisors: { hv1 },
  vms: { web },
};

let project = "";
beforeEach(() => {
  project = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-module ")));
  put("Pulumi.yaml", "name: site\n");
  put("flake.nix", "");
});
afterEach(() => rmSync(project, { recursive: true }));

function put(path: string, text: string): string {
  const file = join(project, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

/** The base site with further keys. `head` is its first line. */
const siteWith = (keys: string, head = ""): string => `${head}
import { defineSite } from "pulumi-microvm";
const web = ${JSON.stringify(web)} as const;
export default defineSite({ ...${JSON.stringify(BASE)}, ${keys} });`;

const load = (stack = "prod", configured?: string): LoadedSite =>
  loadStackSite(findStackSiteFile(project, stack, configured), true);

test("both forms of a site give the same model, warnings and digest", () => {
  const text = fc.oneof(
    fc.constantFrom("no", "0400", "1.40", "null", "a: b #c", "*a", "\n"),
    anyText(),
  );
  const scalar = fc.oneof(text, fc.integer(), fc.boolean(), fc.constantFrom(null, 0.5, 1e21));
  const worker = fc.record(
    {
      vcpu: fc.integer({ min: 1, max: 8 }),
      memory: fc.constantFrom("3GiB", "4Gi", "1536MiB"),
      startTimeout: fc.constantFrom("90s", "1h30m", undefined),
      protect: fc.boolean(),
      count: fc.integer({ min: 1, max: 3 }),
      labels: fc.dictionary(fc.constantFrom("a", "b"), fc.constantFrom("true", "1", "x")),
      taints: fc.subarray<unknown>(["a=b:NoSchedule", { key: "gpu", effect: "NoExecute" }]),
      volumes: fc.constantFrom(
        { osd: { size: "1TiB", fsType: "none" } },
        { var: { size: "30GiB" } },
      ),
    },
    { requiredKeys: [] },
  );
  const chart = { repository: "https://helm.cilium.io", name: "cilium", version: "1.20.5" };
  const property = fc.property(
    fc.array(worker, { minLength: 1 }),
    fc.array(scalar, { minLength: 10 }),
    (workers, extra) => {
      const entries = workers.map(
        (keys, index) =>
          [
            `w${index}x`,
            { ...web, role: "worker", ip: `192.0.2.${30 + 3 * index}`, ...keys },
          ] as const,
      );
      const site = {
        ...BASE,
        cluster: { name: "home", k0sVersion: "1.36" },
        gitops: { seeds: { cilium: { chart, values: { extra } } } },
        vms: { kc1: { ...web, role: "controller" }, ...Object.fromEntries(entries) },
      };
      const [typed, yaml] = [
        put("stacks/prod.ts", siteWith(`...${JSON.stringify(site)}`)),
        put(
          "stacks/prod.yaml",
          stringify(site, {
            defaultStringType: "QUOTE_DOUBLE",
            sortMapEntries: true,
            aliasDuplicateObjects: false,
          }),
        ),
      ].map((file) => {
        const { model, warnings } = loadSiteWithWarnings(file);
        return [model, warnings.map(({ what }) => what).sort(), siteFileDigest(file)];
      });
      expect(typed).toEqual(yaml);
    },
  );
  fc.assert(property, { numRuns: Number(process.env["MODEL_RUNS"] ?? (SOAK ? 100 : 6)) });
});

test.each([
  ["commonjs", "exports.vcpu = 3;"],
  ["module", "export const vcpu = 3;"],
])("each load sees the shared modules of a project of the type %s", (type, script) => {
  put("package.json", JSON.stringify({ type }));
  put("tsconfig.json", '{ "compilerOptions": { "paths": { "@lib/*": ["./lib/*"] } } }');
  put("lib/cpu.js", script);
  put("lib/size.json", '{ "memory": "5GiB" }');
  put("lib/index.ts", 'export * from "./guard.js"; export enum Policy { Restart = "restart" }');
  put("lib/guard.ts", "export const protect: boolean = false;");
  put("name.txt", "shop");
  // What `tsc` has written before an edit.
  for (const name of ["index", "guard"]) put(`lib/${name}.js`, "throw new Error('outdated');");
  const head = `import { readFile } from "node:fs/promises";
    import { VmDefinition } from "pulumi-microvm";
    import { protect, Policy } from "../lib";
    import { vcpu } from "@lib/cpu";
    import size from "../lib/size.json";
    const hostName: VmDefinition["hostName"] = await readFile("name.txt", "utf8");`;
  const keys = "...web, ...size, vcpu, protect, hostName, updatePolicy: Policy.Restart";
  const file = put("stacks/prod.ts", siteWith(`vms: { web: { ${keys} } }`, head));
  expect(load().model.vms).toMatchObject([
    { vcpu: 3, memoryMiB: 5120, protect: false, hostName: "shop", updatePolicy: "restart" },
  ]);
  const digest = siteFileDigest(file);

  put("lib/guard.ts", "export const protect: boolean = true;");
  put("lib/cpu.js", script.replace("3", "4"));
  const { vms } = load().model;
  expect(vms).toMatchObject([{ vcpu: 4 }]);
  expect(findDeleteProtection(vms).vms).toEqual(["web"]);
  expect(siteFileDigest(file)).not.toBe(digest);
});

test("parallel imports wait for a module that they share, but not for a circle", () => {
  put(
    "guard.ts",
    "await new Promise((end) => setTimeout(end));\nexport default { protect: true };",
  );
  for (const [name, other] of ["ab", "ba", "cc"]) {
    const text = `import guard from "./guard"; import "./${other}";`;
    put(`${name}.ts`, `${text} export const vm = { ...guard };`);
  }
  const file = put(
    "stacks/prod.ts",
    `const all = await Promise.all([import("../a"), import("../b.ts"), import("../c")]);
    export default { vms: all.map(({ vm }) => vm) };`,
  );
  expect(JSON.parse(runSiteModule(file).json)).toEqual({ vms: Array(3).fill({ protect: true }) });
});

test("an exported let is live, however it is imported", () => {
  put("count.ts", "export let last = 1; export const next = () => ++last;");
  put("index.ts", 'export * from "./count";');
  const file = put(
    "stacks/prod.ts",
    `import { last, next } from "../count";
    import * as all from "../index";
    const late = await import("../count");
    const read = () => [last, all.last, late.last];
    export default { values: [read(), next(), read()] };`,
  );
  expect(runSiteModule(file).json).toBe('{"values":[[1,1,1],2,[2,2,2]]}');
});

test("what a module prints is a warning, and its timers do not delay the result", () => {
  const head = 'console.log("hello"); setInterval(() => {}, 1000);';
  put("stacks/prod.ts", siteWith('"x-large": "x".repeat(1e6)', head));
  expect(load().warnings.map(({ what }) => what)).toContain("the module prints: hello");
});

const SDK = 'import * as pulumi from "@pulumi/pulumi";';

test.each([
  [
    / vms.web.hypervisor: there is no hypervisor hv2/,
    siteWith('vms: { web: { ...web, hypervisor: "hv2" } }'),
  ],
  [/ flake: must be text, not a map; write a string/, siteWith("flake: {}")],
  [/ flake: contains a Pulumi Output/, siteWith('flake: pulumi.output("..")', SDK)],
  [/ vms: contains a Pulumi Output/, siteWith('vms: { [`${pulumi.output("a")}`]: web }', SDK)],
  [/: uses pulumi.Config/, siteWith('flake: new pulumi.Config().get("flake") ?? ".."', SDK)],
  [/: the module throws at lib.ts:2: no address;/, 'import "../lib";'],
  [/: syntax error at stacks\/prod.ts:2: /, "\nexport default { a b };"],
  [/: an import fails at stacks\/prod.ts:1: .*'.\/gone'/, 'import "./gone";'],
  [/: the module has no default export; write: export default/, "export const site = {};"],
  [/: the default export is a function/, "export default () => ({});"],
  [/: the default export is not an object/, "export default undefined;"],
  [/: the module ends with exit code 0 before/, "await new Promise(() => {});"],
])("one error: %s", (message, text) => {
  symlinkSync(join(checkout, "node_modules"), join(project, "node_modules"));
  put("lib.ts", 'type A = 1;\nthrow new Error("no address");');
  put("stacks/prod.ts", text);
  expect(load).toThrow(new RegExp(`^.*stacks/prod.ts${message.source}.*$`));
});

test("a site cannot start the process of a further site", () => {
  const loader = JSON.stringify(join(checkout, "bin/src/site/module/run.js"));
  put("other.ts", "export default {};");
  put("stacks/prod.ts", siteWith("", `require(${loader}).runSiteModule("other.ts");`));
  expect(load).toThrow("a site cannot load a site in TypeScript");
});

test.each([
  ['import { isProd } from "../a"; isProd;', /prod.ts:\d: ..\/a exports no value .* isProd;/],
  ['import "../barrel";', /barrel.ts:1: .\/a exports no value with the name gone;/],
  ['const vms = { a: 1,\n"a": 2 };', /prod.ts:2: the key a is written twice;/],
  ['import "../stack.cjs";', /imports JavaScript that loads Pulumi/],
  ['import "../spread";', /spread.ts:2: the value after ... is a function;/],
  ["({ ...Promise.resolve({}) });", /prod.ts:\d: the value after ... is a promise;/],
  ['import "../first";', /second.ts:1: keep is used before .\/first has run/],
])("a mistake that would silently change the site is refused: %s", (head, error) => {
  symlinkSync(join(checkout, "node_modules"), join(project, "node_modules"));
  put("a.ts", "export const vlan = undefined;");
  put("barrel.ts", 'export { vlan, type Size, gone } from "./a";');
  put("spread.ts", "const more = () => ({});\nexport const vms = { ...more };");
  put("first.ts", 'import "./second"; export const keep = true;');
  put("second.ts", 'import { keep } from "./first"; export const db = { protect: keep };');
  put("stack.cjs", 'exports.stack = require("@pulumi/pulumi").getStack();');
  put("stacks/prod.ts", siteWith("", `import { vlan } from "../a"; vlan; ${head}`));
  expect(load).toThrow(error);
});

test("modules that import each other have their values when they are used", () => {
  put("lib/index.ts", 'export * from "./vms"; export { protect } from "./policy";');
  put("lib/policy.ts", "export const protect = true;");
  put("lib/vms.ts", 'import { protect } from "."; export const keys = () => ({ protect });');
  const head = 'import { keys } from "../lib";';
  put("stacks/prod.ts", siteWith("vms: { web: { ...web, ...keys() } }", head));
  expect(load().model.vms).toMatchObject([{ protect: true }]);
});

test("a module without a default export may have the name of a site in YAML", () => {
  put("stacks/prod.ts", "export const extras = [];");
  put("stacks/prod.yaml", stringify(BASE));
  expect(load().model.vms).toHaveLength(1);
});

test("an endless module is ended", () => {
  expect(() => runSiteModule(put("a.ts", "for (;;);"), 0.2)).toThrow("still runs after 0.2 s");
});

test("a stack with both files is refused, until one is chosen or removed", () => {
  put("stacks/prod.ts", siteWith("vms: {}"));
  const yaml = put("stacks/prod.yaml", stringify(BASE));
  expect(load).toThrow(/prod.yaml: the stack prod also has the site file .*prod.ts; remove one/);
  put("Pulumi.prod.yaml", "config: { site:site: stacks/prod.yaml }");
  expect(load("prod", "stacks/prod.yaml").model.vms).toHaveLength(1);
  put("Pulumi.prod.yaml", "");
  rmSync(yaml);
  expect(load().model.vms).toEqual([]);
});

test("a module can have copies, and a shared module beside it is no stack", () => {
  put("stacks/common.ts", "export const copies = { count: 2, addressStep: 10 };");
  put("stacks/types.d.ts", "export default 1;");
  const hosts = JSON.stringify({ hv1: { ...hv1, shared: true, memory: "16GiB", disk: "1TiB" } });
  put(
    "stacks/dev.ts",
    siteWith(`copies, hypervisors: ${hosts}`, 'import { copies } from "./common";'),
  );
  expect([...siteFilesByStack(project).keys()]).toEqual(["dev"]);
  expect(load("dev-2").model).toMatchObject({
    copy: { of: "dev", number: 2 },
    vms: [{ name: "dev-2-web" }],
  });
});
