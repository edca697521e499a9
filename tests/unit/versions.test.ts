/** Versions and forms that must agree in several files. A failure names the file to change. */
import { tenancyLeaseLabel } from "../../components/lifetime";
import { MIN_NIX_VERSION } from "../../src/commands/setup/doctor/local";
import { read } from "../documents";

function find(file: string, pattern: RegExp): string {
  const found = pattern.exec(read(file))?.[1];
  if (found === undefined) throw new Error(`${file} lacks ${String(pattern)}`);
  return found;
}

const CHART = /^ {6}version: (\S+)/m;
const cilium = find("templates/site/gitops/infrastructure/cilium.yaml", CHART);
const node = find("package.json", /"node": ">=(\d+)"/);
const sdk = find("package.json", /"@pulumi\/pulumi": "\^(\d+\.\d+)/);
const engine = find("src/commands/setup/doctor/local.ts", /OLDEST_PULUMI = \[(.*)\]/);
const helm = find("src/commands/setup/doctor/addOns.ts", /OLDEST_HELM = \[(\d+)\]/);

test.each([
  ["templates/site/stacks/prod.yaml", `name: cilium, version: ${cilium} `],
  ["dev/lab/kubernetes/addOns.ts", `CILIUM_VERSION = "${cilium}"`],
  ["dev/lab/kubernetes/cilium/go.mod", `github.com/cilium/cilium v${cilium}\n`],
  ["docs/design.md", `Node ${node}+`],
  ["README.md", `Nix ${MIN_NIX_VERSION.join(".")}+`],
  ["docs/design.md", `Helm ${helm}`],
  ["docs/design.md", `CLI ${engine.replace(", ", ".")}+`],
  ["docs/design.md", `@pulumi/pulumi ${sdk}+`],
])("%s has %j", (file, text) => {
  expect(read(file).includes(text)).toBe(true);
});

test("the text of a lease keeps the form that 0.7.0 parses on shared hosts", () => {
  const lease = { holder: "pr-17", expires: "2027-01-03" };
  expect(tenancyLeaseLabel({ lease })).toBe('held by "pr-17" until 2027-01-03');
});
