/** The commands that provide tools, with the real Nix, for a user whose profile has an old Helm. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { INSTALL_PULUMI_REMEDY, installRemedy } from "../../src/commands/terminal/programs";
import { checkout } from "../../dev/lab/paths";
import { blocks, section } from "../documents";

/** Each package has one program, which prints a version. */
const PACKAGE = `system: name: version: derivation {
  inherit system;
  name = "\${name}-\${version}";
  builder = "/bin/sh";
  PATH = "/usr/bin:/bin";
  args = [ "-c" "mkdir -p $out/bin; cd $out/bin; echo echo \${version} >\${name}; chmod +x *" ];
}`;

/** The attributes of nixpkgs, with their programs. */
const PROGRAMS = `{
  nodejs = "node"; git = "git"; kubernetes-helm = "helm"; kubectl = "kubectl"; fluxcd = "flux";
  age = "age"; sops = "sops"; restic = "restic"; openssh = "ssh"; cilium-cli = "cilium";
  openssl = "openssl"; curl = "curl"; jq = "jq"; shellcheck = "shellcheck"; pulumi = "pulumi";
}`;

const PACKAGES = `system: let
  package = name: (${PACKAGE}) system name "4.2.4" // { version = "4.2.4"; };
in builtins.mapAttrs (_: package) ${PROGRAMS} // {
  pulumiPackages.pulumi-nodejs = package "pulumi-language-nodejs";
}`;

const NIXPKGS = `{
  outputs = _: let on = ${PACKAGES};
  in {
    legacyPackages = { x86_64-linux = on "x86_64-linux"; aarch64-linux = on "aarch64-linux"; };
  };
}`;

/** Our shell, from a nixpkgs with this version of Pulumi. */
const repositoryFlake = (system: string, pulumiVersion: string): string => `{
  outputs = _: let
    pkgs = (${PACKAGES}) "${system}";
    runCommand = name: _: script: derivation {
      inherit name;
      system = "${system}"; builder = "/bin/sh"; PATH = "/usr/bin:/bin"; args = [ "-ec" script ];
    };
    mkShell = settings: derivation (settings // {
      name = "shell"; system = "${system}"; builder = "/bin/bash"; outputs = [ "out" ];
      PATH = builtins.concatStringsSep ":" (map (one: "\${one}/bin") settings.packages);
    });
  in {
    devShells.${system}.default = import ./mkDevShell.nix (pkgs // {
      inherit mkShell runCommand;
      pulumi = pkgs.pulumi // { version = "${pulumiVersion}"; };
    });
  };
}`;

let home: string;

function sh(script: string, input = ""): string {
  const env = {
    HOME: home,
    SHELL: "/bin/sh",
    PATH: `${home}/profile/bin:${process.env["PATH"] ?? ""}`,
    NIX_CONF_DIR: join(checkout, "dev", "lab", "flake", "etc", "nix"),
  };
  const options = { cwd: home, env, input, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("bash", ["-c", script], options).trim();
}

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-shell-")));
  mkdirSync(join(home, "nixpkgs"));
  writeFileSync(join(home, "nixpkgs", "flake.nix"), NIXPKGS);
  writeFileSync(join(home, "old.nix"), `(${PACKAGE}) builtins.currentSystem "helm" "3.20.1"`);
  sh("nix-env --profile profile --install --file old.nix");
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

const [GUIDE = ""] = blocks(section("docs/getting-started.md", "Install the tools"), "sh");
const commandOf = (remedy: string): string => remedy.replace(/^[^:]*: /, "");
const inShellOf = (command: string, input: string): string =>
  sh(command.replaceAll(/github:NixOS\/nixpkgs\/[\w.-]+/g, `path:${home}/nixpkgs`), input);

test.each([
  ["the first guide", GUIDE],
  ["doctor", commandOf(installRemedy("kubernetes-helm"))],
])("the command of %s gives the new Helm, and leaves the old one installed", (_who, command) => {
  expect(inShellOf(command, "helm version")).toBe("4.2.4");
  expect(sh("helm version")).toBe("3.20.1");
});

test.each([
  ["the first guide", GUIDE],
  ["doctor", commandOf(INSTALL_PULUMI_REMEDY)],
])("the command of %s gives Pulumi with its language host", (_who, command) => {
  expect(inShellOf(command, "pulumi && pulumi-language-nodejs")).toBe("4.2.4\n4.2.4");
});

test("in a new terminal, the guide's nix develop has all tools", () => {
  const guide = section("docs/getting-started.md", "In a new terminal");
  const [enableFlakes = "", develop = ""] = blocks(guide, "sh");
  sh(`mkdir -p site etc .pulumi/bin && cp ${checkout}/nixos/lib/mkDevShell.nix site`);
  const system = sh("nix config show system");
  const flake = join(home, "site", "flake.nix");
  writeFileSync(flake, repositoryFlake(system, "3.273.0"));
  writeFileSync(join(home, ".pulumi/bin/pulumi"), "#!/bin/sh\necho 3.259.0", { mode: 0o755 });
  // Flakes are off, as after an installation. Without a registry, Nix takes the bash on PATH.
  sh('grep -v experimental "$NIX_CONF_DIR/nix.conf" >etc/nix.conf');
  sh("echo 'flake-registry =' >>etc/nix.conf");
  const inNewTerminal = (commands: string[]): string =>
    sh(`cd site && NIX_CONF_DIR=~/etc ${develop.trim()} --command bash`, commands.join("\n"));

  expect(() => inNewTerminal([])).toThrow("is disabled");
  sh(enableFlakes);
  const tools = ["node", "git", "helm", "kubectl", "flux", "age", "sops", "restic", "pulumi"];
  expect(inNewTerminal(tools).split("\n")).toEqual(tools.map(() => "4.2.4"));
  // The engine expects its language host beside its own real file.
  const [engine = "", host] = inNewTerminal([
    `${sh("command -v realpath")} "$(command -v pulumi)"`,
    "command -v pulumi-language-nodejs",
  ]).split("\n");
  expect(host).toBe(`${engine}-language-nodejs`);

  writeFileSync(flake, repositoryFlake(system, "3.99.0"));
  expect(inNewTerminal(["pulumi"])).toBe("3.259.0");
});
