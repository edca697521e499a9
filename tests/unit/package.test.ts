/** The package, the flake's tag and the template are released together, with one version. */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { LAB_VERSIONS, OLDEST_VERSIONS } from "../../dev/lab/versions";
import { MIN_NODE_MAJOR } from "../../src/base/version";
import { requireNodeJsVersion } from "../../components/project/nodeVersion";
import { checkout } from "../../dev/lab/paths";
import { EXAMPLES } from "../documents";

const read = (...path: string[]): string => readFileSync(join(checkout, ...path), "utf8");
const versions = z.record(z.string(), z.string()).default({});
const manifest = z.object({
  version: z.string().optional(),
  main: z.string(),
  exports: z.object({ ".": z.object({ node: z.string(), default: z.string() }) }).optional(),
  engines: z.object({ node: z.string() }),
  dependencies: versions,
  devDependencies: versions,
  peerDependencies: versions,
});
const ours = manifest.parse(JSON.parse(read("package.json")));
const template = manifest.parse(JSON.parse(read("templates", "site", "package.json")));

test("the newest release in the changelog is the version of the package", () => {
  expect(/^## (\d\S+)/m.exec(read("CHANGELOG.md"))?.[1]).toBe(ours.version);
});

test("the template uses this version, as a package and as a flake", () => {
  // A range would install whatever a registry has under this name.
  expect(template.dependencies["pulumi-microvm"]?.replace(/^git\+https:.*#/, "")).toBe(
    `v${ours.version}`,
  );
  expect(read("templates", "site", "flake.nix")).toContain(`?ref=refs/tags/v${ours.version}"`);
});

test("the template pins the SDK that the tests run, and has the same Node", () => {
  expect(template.dependencies["@pulumi/pulumi"]).toMatch(/^[\d.]+$/);
  expect(template.dependencies["@pulumi/pulumi"]).toBe(ours.devDependencies["@pulumi/pulumi"]);
  expect(template.engines).toEqual(ours.engines);
});

test.each(EXAMPLES)("the example %s has the versions and the script of the template", (name) => {
  const { dependencies } = manifest.parse(JSON.parse(read("examples", name, "package.json")));
  expect({ ...ours.dependencies, ...template.dependencies }).toMatchObject(dependencies);
  const inputs = read("examples", name, "flake.nix").match(/\S+\.url = .*/g) ?? [];
  expect(inputs.length).toBeGreaterThan(3);
  for (const input of inputs) expect(read("templates", "site", "flake.nix")).toContain(input);
  for (const file of ["plugins/pulumi-resource-microvm", "site/site.json"]) {
    expect(read("examples", name, file)).toBe(read("templates", "site", file));
  }
});

test("the SDKs of plugins are pinned, because the program loads single files of them", () => {
  const plugins = Object.entries(ours.dependencies).filter(([name]) => name.startsWith("@pulumi/"));
  expect(plugins).not.toEqual([]);
  for (const [, version] of plugins) expect(version).toMatch(/^[\d.]+$/);
});

test("the tests have the oldest supported SDK, and a newer one", () => {
  const { "@pulumi/pulumi": oldest = "", "pulumi-newest": newest = "" } = ours.devDependencies;
  expect(ours.peerDependencies["@pulumi/pulumi"]).toBe(`^${oldest}`);
  const minor = (version: string): number => Number(/3\.(\d+)\.\d+$/.exec(version)?.[1]);
  expect(minor(newest)).toBeGreaterThan(minor(oldest));
  // The remedy for an unsupported SDK.
  expect(read("components", "sdk", "registration.ts")).toContain(newest.replace("npm:", "-E "));
});

test("the program requires the Node that the package asks for", () => {
  expect(ours.engines.node).toBe(`>=${MIN_NODE_MAJOR}`);
  expect(() => requireNodeJsVersion(`${MIN_NODE_MAJOR}.0.0`)).not.toThrow();
  expect(() => requireNodeJsVersion("20.20.2")).toThrow("Node 20.20.2 is too old; install Node");
});

test("the types and the template's workflows have that Node, and ours that of the lab", () => {
  expect(ours.devDependencies["@types/node"]).toMatch(new RegExp(`^\\^${MIN_NODE_MAJOR}\\.`));
  const versionsIn = (...forges: string[]): Set<number> =>
    new Set(
      forges
        .map((forge) => join(forge, "workflows"))
        .flatMap((folder) => readdirSync(join(checkout, folder)).map((file) => read(folder, file)))
        .flatMap((text) => [...text.matchAll(/node-version: (\S+)/g)])
        .map(([, version]) => Number(version)),
    );
  const inTemplate = versionsIn("templates/site/.github", "templates/site/.gitea");
  expect(inTemplate).toEqual(new Set([MIN_NODE_MAJOR]));
  expect(versionsIn(".github")).toEqual(new Set([parseInt(LAB_VERSIONS.node)]));
});

test("the oldest versions of the tests are those that the package and the template ask for", () => {
  expect(parseInt(OLDEST_VERSIONS.node)).toBe(MIN_NODE_MAJOR);
  expect(ours.peerDependencies["@pulumi/pulumi"]).toBe(`^${OLDEST_VERSIONS.pulumi}`);
  const workflow = read("templates", "site", ".github", "workflows", "apply.yml");
  expect(workflow).toContain(`version: v${OLDEST_VERSIONS.helm}\n`);
});

test.each([
  ["programs", OLDEST_VERSIONS],
  ["currentPrograms", LAB_VERSIONS],
])("the Go module %s builds the versions that the lab states", (module, versions) => {
  const text = read("dev", "lab", module, "go.mod");
  expect(text).toContain(`github.com/pulumi/pulumi/pkg/v3 v${versions.pulumi}\n`);
  expect(text).toContain(`helm.sh/helm/v4 v${versions.helm}\n`);
  // Flux 2.N has kustomize-controller 1.N.
  expect(text).toContain(`fluxcd/kustomize-controller v1.${versions.flux.split(".")[1] ?? ""}.`);
  if ("restic" in versions) expect(text).toContain(`restic/restic v${versions.restic}\n`);
});

test.each([
  ["templates/site/.pulumi.version", "@pulumi/pulumi", "VERSION\n"],
  ["dev/lab/install/plugins.ts", "@pulumi/kubernetes", '"VERSION"'],
  ["dev/lab/plugins/kubernetes/provider.ts", "@pulumi/kubernetes", '"VERSION"'],
])("%s has the version of %s", (file, name, text) => {
  const version = ours.dependencies[name] ?? ours.devDependencies[name] ?? "none";
  expect(read(file)).toContain(text.replace("VERSION", version));
});

test("the manual names each class and function that the package exports", () => {
  const names = [...read("components", "index.ts").matchAll(/^export \{([^}]*)\}/gm)].flatMap(
    ([, list = ""]) => list.replaceAll(/\w+ as /g, "").match(/\w+/g) ?? [],
  );
  const page = read("docs", "library.md");
  expect(names).toEqual(expect.arrayContaining(["Site", "evaluateSite"]));
  expect(names.filter((name) => !new RegExp(`\`${name}[\`(]`).test(page))).toEqual([]);
});

test("the SDK is the user's, so that a program has one copy", () => {
  expect(Object.keys(ours.dependencies)).not.toContain("@pulumi/pulumi");
});

test("both projects require the same version of Pulumi, and no version of the provider", () => {
  const required = /^requiredPulumiVersion: (.*)$/m;
  const project = read("templates", "site", "Pulumi.yaml");
  expect(required.exec(project)?.[1]).toBe('">=3.259.0"');
  expect(required.exec(read("Pulumi.yaml"))?.[1]).toBe('">=3.259.0"');
  expect(project).not.toMatch(/^\s+version:/m);
});

test("Pulumi runs the program of this checkout, and importers get the library", () => {
  // cmd/run of Pulumi's SDK takes `default` of the exports instead of `main`. The library registers
  // nothing: run as a program, it would have `up` delete the whole stack.
  expect(ours.exports?.["."]).toEqual({ node: "./bin/library.js", default: "./bin/index.js" });
  expect(ours.main).toBe("bin/index.js");
  expect(template.exports).toBeUndefined();
});
