/** What an editor says about a site in TypeScript. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { parse } from "yaml";
import { checkout } from "../../../../dev/lab/paths";
import { siteTypes } from "../../../../dev/tools/schema/siteTypes";

const read = (path: string): string => readFileSync(join(checkout, path), "utf8");

const HEAD = `import { defineSite } from "./define";
import type { SiteDefinition, VmDefinition } from "./definition";
const worker = (n: number) =>
  ({ hypervisor: "hv1", profile: "node", role: "worker", ip: \`192.0.2.\${30 + n}\` }) as const;
const hv1 = { address: "a", ssh: { hostKey: "k" } };
const base = { flake: "..", hypervisors: { hv1, hv2: hv1 }, profiles: { node: { vcpu: 2 } } };
const mistyped = { ...worker(1), volumes: { var: { size: "1GiB", mount: "/var" } } };
declare const n: number, text: string, vm: VmDefinition, site: SiteDefinition;
`;
const FILE = join(checkout, "src/site/module/example.ts");
let source = "";
const editor = ts.createLanguageService({
  getCompilationSettings: () => ({ strict: true, types: [], target: ts.ScriptTarget.ES2020 }),
  getScriptFileNames: () => [FILE],
  getScriptVersion: (file) => (file === FILE ? source : ""),
  getScriptSnapshot: (file) =>
    ts.ScriptSnapshot.fromString(file === FILE ? source : readFileSync(file, "utf8")),
  getCurrentDirectory: () => checkout,
  getDefaultLibFileName: () => require.resolve("typescript/lib/lib.es2020.d.ts"),
  readFile: (file) => ts.sys.readFile(file),
  fileExists: (file) => ts.sys.fileExists(file),
});

function errorsOf(site: string): string[] {
  source = `${HEAD}export default defineSite(${site});`;
  const all = [...editor.getSyntacticDiagnostics(FILE), ...editor.getSemanticDiagnostics(FILE)];
  return all.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
}

test("the types are those of the schema: npm run schema", () => {
  expect(read("src/site/module/definition.ts")).toBe(siteTypes());
});

test.each(["stacks/example-production.yaml", "stacks/lab.yaml", "templates/site/stacks/prod.yaml"])(
  "%s has the type of a site",
  (file) => {
    expect(errorsOf(JSON.stringify(parse(read(file), { merge: true })))).toEqual([]);
  },
);

test.each([
  "vms: { kw1: worker(1), kw2: { ...worker(2), volumes: { var: null }, network: 'dmz' } }",
  "vms: Object.fromEntries([1, 2].map((n) => [`kw${n}`, worker(n)]))",
  "vms: Object.fromEntries([1].map((n) => [n, { hypervisor: 'hv1', role: 'worker', ip: text }]))",
  "vms: { a: { hypervisor: `hv${n}`, profile: text, ip: [text, text] }, b: vm }",
  "vms: { a: { hypervisor: n ? 'hv1' : 'hv2', ip: text }, b: n ? worker(1) : undefined }",
  "vms: { ...(n ? { a: worker(1) } : {}), b: worker(2) }",
  "vms: { a: { ...vm, taints: [text, { key: text, effect: text }] } }",
  "hypervisors: Object.fromEntries([[text, hv1]]), vms: { a: worker(1) }",
  "gitops: { seeds: { cilium: { values: { any: [{ thing: 1 }] } } } }",
  "...site",
  "...defineSite({ ...base, vms: { a: worker(1) } }), onDestroy: 'erase'",
])("accepted: %s", (keys) => {
  expect(errorsOf(`{ ...base, ${keys} }`)).toEqual([]);
});

test.each([
  ["vm: {}", 'UnknownKey<"vm">'],
  ["vms: { a: { ...worker(1), memroy: '1GiB' } }", 'UnknownKey<"memroy">'],
  ["vms: { a: mistyped }", 'UnknownKey<"mount">'],
  ["vms: { a: { ...worker(1), role: 'master' } }", '"master"'],
  ["vms: { a: { ...worker(1), hypervisor: 'hv3' } }", 'OneOf<"hv1" | "hv2">'],
  ["vms: { a: { ...worker(1), profile: 'nod' } }", 'OneOf<"node">'],
  ["hypervisors: { hv2: hv1 }, vms: Object.fromEntries([[text, worker(1)]])", 'OneOf<"hv2">'],
  ["profiles: undefined, vms: { a: worker(1) }", "OneOf<never>"],
  ["vms: { a: { hypervisor: 'hv1' } }", "'ip' is missing"],
])("refused: %s", (keys, message) => {
  expect(errorsOf(`{ ...base, ${keys} }`)).toEqual([expect.stringContaining(message)]);
});

test("an editor describes a key, and completes the others", () => {
  errorsOf("{ ...base, vms: { a: { hypervisor: 'hv1', ip: text, running: false,  } } }");
  const { documentation } = editor.getQuickInfoAtPosition(FILE, source.indexOf("running")) ?? {};
  expect(ts.displayPartsToString(documentation)).toContain("false stops the VM.");
  const offered = editor.getCompletionsAtPosition(FILE, source.lastIndexOf(",") + 2, {});
  expect(offered?.entries.map(({ name }) => name)).toContain("memoryTarget");
});
