/** The flake and its template. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { z } from "zod";
import { parseEvaluation } from "../../src/evaluation/evaluate";
import { checkout } from "../../dev/lab/paths";
import { loadSite } from "../siteFiles";
import { siteFilesForNix } from "../../src/site/siteJson";
import { removeTrees, treeOf } from "../unit/gitops/simpleTree";
import { evaluate, evaluateWithWarnings, instantiate } from "./nix";

const SKIPPED = new Set(["node_modules", "bin", ".git", ".site"]);

function nixFiles(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => !SKIPPED.has(entry.name))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return nixFiles(path);
      return entry.name.endsWith(".nix") ? [path] : [];
    });
}

test.each(nixFiles(checkout).map((file) => relative(checkout, file)))("%s parses", (file) => {
  expect(instantiate(["--parse", file])).toMatchObject({ code: 0 });
});

test("the flake has no inputs, and the documented outputs", () => {
  const found = evaluate(
    `let flake = import ${checkout}/flake.nix; outputs = flake.outputs { }; in {
      inputs = builtins.attrNames (flake.inputs or { });
      modules = builtins.mapAttrs
        (_: module: map builtins.pathExists module.imports)
        outputs.nixosModules;
      lib = builtins.attrNames outputs.lib;
      template = builtins.pathExists (outputs.templates.default.path + "/flake.nix");
    }`,
  );
  expect(found).toEqual({
    inputs: [],
    modules: {
      hypervisor: [true],
      "k0s-node": [true],
      "microvm-bridge": [true],
      "microvm-guest": [true],
      "microvm-networks": [true],
      virtualization: [true],
    },
    lib: ["mkDevShell", "mkSite"],
    template: true,
  });
});

describe("the template", () => {
  const template = join(checkout, "templates", "site");

  const model = loadSite(join(template, "stacks", "prod.yaml"));
  const site = mkdtempSync(join(tmpdir(), "pulumi-microvm-site-"));
  beforeAll(() => {
    for (const [name, text] of Object.entries(siteFilesForNix(model))) {
      writeFileSync(join(site, name), text);
    }
  });
  afterAll(() => rmSync(site, { recursive: true }));

  test("has no system without the site of a preview, and says how to pass that", () => {
    const found = evaluateWithWarnings(`(t.template "${template}/site").nixosConfigurations`);
    expect(found.value).toEqual({});
    expect(found.warnings.join()).toMatch(/site is empty.*--override-input site/);
  });

  test("gives a hypervisor the keys, the gateway and the name servers of the site", () => {
    const found = evaluateWithWarnings(
      `with (t.template "${site}").nixosConfigurations.hv1.config; {
        inherit (users.users.root.openssh.authorizedKeys) keys;
        inherit (systemd.network.networks."10-br0") gateway dns;
      }`,
    );
    const value = { keys: model.operatorKeys, gateway: ["192.0.2.1"], dns: ["192.0.2.1"] };
    // hv1-hardware.nix would cause a warning if it counted as a hypervisor.
    expect(found).toEqual({ value, warnings: [] });
  });

  test.each([
    ["a directory with its module", `${template}/hypervisors`, ["hv1"]],
    ["a directory with other modules", `${template}/modules`, []],
    ["no directory", `${template}/missing`, []],
  ])("the hypervisors that are built from %s", (_, directory, names) => {
    const built = evaluate(`builtins.attrNames (t.mkSite {
      inherit (t.inputs) nixpkgs microvm k0s-nix;
      site = "${site}";
      modules.hypervisors = ${directory};
    }).pulumiMicrovm.hypervisors`);
    expect(built).toEqual(names);
  });

  test("the keys of the site reach no hypervisor whose modules do not ask for them", () => {
    const keys = evaluate(`(t.mkSite {
      inherit (t.inputs) nixpkgs microvm k0s-nix;
      site = "${site}";
      modules.hypervisors.hv1 = { };
    }).nixosConfigurations.hv1.config.users.users.root.openssh.authorizedKeys.keys`);
    expect(keys).toEqual([]);
  });

  test("an older hypervisor keeps its stateVersion", () => {
    const found = evaluate(`(t.evaluate [
      t.stubs.nixpkgs
      ${template}/modules/all.nix
      { system.stateVersion = "24.05"; }
    ]).system.stateVersion`);
    expect(found).toBe("24.05");
  });

  test("the flake provides all systems, and a shell with the tools", () => {
    const found = evaluate(
      `let o = t.template "${site}"; in {
        inherit (o) pulumiMicrovm;
        configurations = builtins.mapAttrs
          (_: { config, ... }: t.failing config)
          o.nixosConfigurations;
        shell = o.devShells.x86_64-linux.default.packages;
      }`,
    );
    expect(found).toMatchObject({ configurations: { hv1: [], kc1: [], kw1: [] } });
    expect(found).toHaveProperty("shell", [
      "nodejs",
      "git",
      "openssh",
      "kubectl",
      "fluxcd",
      "cilium-cli",
      "age",
      "sops",
      "openssl",
      "restic",
      "curl",
      "jq",
      "shellcheck",
      "pulumi-3.259.0",
      "kubernetes-helm",
    ]);
    const { pulumiMicrovm } = z.object({ pulumiMicrovm: z.unknown() }).parse(found);
    const { machines } = parseEvaluation(pulumiMicrovm, "template");
    expect(Object.keys(machines)).toEqual(["kc1", "kw1"]);
    expect(pulumiMicrovm).toHaveProperty("hypervisors.hv1.outputs.out");
  });
});

test("the shell leaves out programs that are too old, which would hide newer ones", () => {
  const found = evaluate(`
    map toString (import ${checkout}/nixos/lib/mkDevShell.nix (t.shellPackages // {
      pulumi = { version = "3.99.0"; outPath = "pulumi"; };
      kubernetes-helm = { version = "3.19.1"; outPath = "kubernetes-helm"; };
    })).packages
  `);
  expect(found).toContain("shellcheck");
  expect(found).not.toContainEqual(expect.stringContaining("pulumi"));
  expect(found).not.toContain("kubernetes-helm");
});

test.each([
  ["3.99.0", true],
  ["3.300.0", false],
])("with Pulumi %s in nixpkgs, the installed Pulumi comes first: %s", (version, isFirst) => {
  const hook = evaluate(`
    (import ${checkout}/nixos/lib/mkDevShell.nix (t.shellPackages // {
      pulumi = { version = "${version}"; outPath = "pulumi"; };
    })).shellHook
  `);
  expect(String(hook).includes('PATH="$HOME/.pulumi/bin:$PATH')).toBe(isFirst);
});

test("the shell names the saved keys of its project, and keeps your own", () => {
  const hook = evaluate(`(import ${checkout}/nixos/lib/mkDevShell.nix t.shellPackages).shellHook`);
  const home = treeOf({
    "Pulumi.yaml": '# name: other\nname: "my-site" # ours\nruntime:\n  name: nodejs\n',
    ".config/pulumi-microvm/my-site.passphrase": "phrase",
    ".config/sops/age/my-site.agekey": "key",
  });
  const enter = (own: object = {}): string =>
    execFileSync(
      "bash",
      [
        "--norc",
        "-euc",
        `${String(hook)}\necho "\${PULUMI_CONFIG_PASSPHRASE_FILE-}|\${SOPS_AGE_KEY_FILE-}"`,
      ],
      { cwd: home, env: { HOME: home, PATH: process.env["PATH"], ...own }, encoding: "utf8" },
    ).trim();
  expect(enter().replaceAll(home, "~")).toBe(
    "~/.config/pulumi-microvm/my-site.passphrase|~/.config/sops/age/my-site.agekey",
  );
  expect(enter({ PULUMI_CONFIG_PASSPHRASE_FILE: "a", SOPS_AGE_KEY_FILE: "b" })).toBe("a|b");
  expect(enter({ PULUMI_CONFIG_PASSPHRASE: "" })).toMatch(/^\|/);
  expect(enter({ XDG_CONFIG_HOME: `${home}/empty` })).toBe("|");
  removeTrees();
});
