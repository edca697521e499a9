/** The flake and its template. */
import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { z } from "zod";
import { parseEvaluation } from "../../components/evaluation/evaluate";
import { checkout } from "../../lab/paths";
import { loadSite } from "../siteFiles";
import { siteJson } from "../../site/siteJson";
import { evaluate, instantiate } from "./nix";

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
      "k0s-node": [true],
      "microvm-bridge": [true],
      "microvm-guest": [true],
      virtualization: [true],
    },
    lib: ["mkDevShell", "mkSite"],
    template: true,
  });
});

describe("the template", () => {
  const template = join(checkout, "templates", "site");

  test("the fallback is the site.json of the template's site file", () => {
    const made = siteJson(loadSite(join(template, "stacks", "prod.yaml")));
    expect(readFileSync(join(template, "site", "site.json"), "utf8")).toBe(made);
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
      `let o = t.template "${template}/site"; in {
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
      "nix-eval-jobs",
      "kubectl",
      "fluxcd",
      "cilium-cli",
      "age",
      "sops",
      "jq",
      "shellcheck",
      "pulumi",
      "pulumi-nodejs",
      "kubernetes-helm",
    ]);
    const { pulumiMicrovm } = z.object({ pulumiMicrovm: z.unknown() }).parse(found);
    const { machines } = parseEvaluation(JSON.stringify(pulumiMicrovm), "template");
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
  expect(found).not.toContain("pulumi");
  expect(found).not.toContain("pulumi-nodejs");
  expect(found).not.toContain("kubernetes-helm");
});
