/** The commands that provide tools, with the real Nix, for a user whose profile has an old Helm. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installRemedy } from "../../operations/terminal/programs";
import { checkout } from "../../lab/paths";
import { blocks, section } from "../documents";

/** Each package has one program, which prints a version. */
const PACKAGE = `system: name: version: derivation {
  inherit system;
  name = "\${name}-\${version}";
  builder = "/bin/sh";
  PATH = "/usr/bin:/bin";
  args = [ "-c" "mkdir -p $out/bin; cd $out/bin; echo echo \${version} >\${name}; chmod +x *" ];
}`;

const NIXPKGS = `{
  outputs = _: let
    on = system: builtins.mapAttrs (_: name: (${PACKAGE}) system name "4.2.4") {
      nodejs = "node"; git = "git"; kubernetes-helm = "helm"; kubectl = "kubectl";
      fluxcd = "flux"; age = "age"; sops = "sops"; restic = "restic";
    };
  in { packages = { x86_64-linux = on "x86_64-linux"; aarch64-linux = on "aarch64-linux"; }; };
}`;

/** Our shell, from a nixpkgs whose Pulumi is too old. */
const repositoryFlake = (system: string): string => `{
  outputs = _: let
    package = name: (${PACKAGE}) "${system}" name "4.2.4" // { version = "4.2.4"; };
    pkgs = builtins.mapAttrs (_: package) {
      nodejs = "node"; git = "git"; kubernetes-helm = "helm"; kubectl = "kubectl";
      fluxcd = "flux"; age = "age"; sops = "sops"; restic = "restic"; openssh = "ssh";
      cilium-cli = "cilium"; openssl = "openssl"; curl = "curl"; jq = "jq";
      shellcheck = "shellcheck";
    };
    mkShell = settings: derivation (settings // {
      name = "shell"; system = "${system}"; builder = "/bin/bash"; outputs = [ "out" ];
      PATH = builtins.concatStringsSep ":" (map (one: "\${one}/bin") settings.packages);
    });
  in {
    devShells.${system}.default =
      import ./mkDevShell.nix (pkgs // { inherit mkShell; pulumi.version = "3.99.0"; });
  };
}`;

let home: string;

function sh(script: string, input = ""): string {
  const env = {
    HOME: home,
    SHELL: "/bin/sh",
    PATH: `${home}/profile/bin:${home}/bin:${process.env["PATH"] ?? ""}`,
    NIX_CONF_DIR: join(checkout, "lab", "flake", "etc", "nix"),
  };
  const options = { cwd: home, env, input, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("bash", ["-c", script], options).trim();
}

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-shell-")));
  for (const name of ["bin", "nixpkgs"]) mkdirSync(join(home, name));
  writeFileSync(join(home, "bin", "curl"), "#!/bin/sh\n", { mode: 0o755 });
  writeFileSync(join(home, "nixpkgs", "flake.nix"), NIXPKGS);
  writeFileSync(join(home, "old.nix"), `(${PACKAGE}) builtins.currentSystem "helm" "3.20.1"`);
  sh("nix-env --profile profile --install --file old.nix");
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

test.each([
  ["the first guide", blocks(section("docs/getting-started.md", "Install the tools"), "sh").join()],
  ["doctor", installRemedy("kubernetes-helm").replace(/^[^:]*: /, "")],
])("the command of %s gives the new Helm, and leaves the old one installed", (_who, command) => {
  const local = command.replace(/github:NixOS\/nixpkgs\/[\w.-]+/, `path:${home}/nixpkgs`);
  expect(sh(local, "helm version")).toBe("4.2.4");
  expect(sh("helm version")).toBe("3.20.1");
});

test("in a new terminal, the guide's nix develop has all tools, and the installed Pulumi", () => {
  const guide = section("docs/getting-started.md", "In a new terminal");
  const [enableFlakes = "", develop = ""] = blocks(guide, "sh");
  sh(`mkdir -p site etc .pulumi/bin && cp ${checkout}/nixos/lib/mkDevShell.nix site`);
  writeFileSync(join(home, "site", "flake.nix"), repositoryFlake(sh("nix config show system")));
  writeFileSync(join(home, ".pulumi/bin/pulumi"), "#!/bin/sh\necho 3.259.0", { mode: 0o755 });
  // Flakes are off, as after an installation. Without a registry, Nix takes the bash on PATH.
  sh('grep -v experimental "$NIX_CONF_DIR/nix.conf" >etc/nix.conf');
  sh("echo 'flake-registry =' >>etc/nix.conf");
  const inNewTerminal = (commands: string[]): string =>
    sh(`cd site && NIX_CONF_DIR=~/etc ${develop.trim()} --command bash`, commands.join("\n"));

  expect(() => inNewTerminal([])).toThrow("is disabled");
  sh(enableFlakes);
  const tools = ["node", "git", "helm", "kubectl", "flux", "age", "sops", "restic"];
  expect(inNewTerminal(tools).split("\n")).toEqual(tools.map(() => "4.2.4"));
  expect(inNewTerminal(["pulumi"])).toBe("3.259.0");
});
