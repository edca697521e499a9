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
