/**
 * The second flake of the benchmark: the template with the habits of hand-written flakes. It has a
 * further input that takes the path of a secrets file, `inputs` and `self` in `specialArgs`, its
 * own modules and packages, and a list of modules for each VM. Like home-manager, one input has a
 * script that goes up and lists a directory. Like agenix, one has an input that follows "".
 */
import { join } from "node:path";
import { nixString } from "../../../src/commands/setup/init/nixText";
import { writeMissingFiles } from "../../../src/commands/setup/init/repository";
import { asInput } from "./inputs";
import type { Repository } from "./repository";
import { vmsOf } from "./site";

export const moduleOf = (vm: string): string => `vms/${vm}/default.nix`;

/** Turns the template into the usual flake. Its further inputs are created in `directory`. */
export async function addHabits(
  repository: Repository,
  systems: number,
  directory: string,
): Promise<void> {
  const inputs = ['portable.inputs.darwin.follows = "";'];
  for (const [name, files] of Object.entries(INPUTS)) {
    const input = join(directory, name);
    const entries = Object.entries(files).map(([file, content]) => [file, { content }] as const);
    writeMissingFiles(`${input}-files`, new Map(entries));
    inputs.push(`${name}.url = ${nixString(await asInput(`${input}-files`, input))};`);
  }
  const vms = Object.values(vmsOf(systems)).flat();
  const lists = vms.map(
    (vm) => `machines.${vm} = [ self.nixosModules.agent { imports = [ ./vms/${vm} ]; } ];`,
  );
  repository.edit("flake.nix", (text) =>
    text
      .replace("site.url", (next) => [...inputs, next].join("\n"))
      .replace(/outputs =\s+\{/, "outputs = inputs@{ self,")
      .replace("modules = {", `specialArgs = { inherit inputs self; };\n$&\n${lists.join("\n")}`)
      .replace("./modules/all.nix", "[ $& self.nixosModules.secrets ]")
      .replace("devShells =", `${OUTPUTS}\n$&`),
  );
  for (const [file, text] of Object.entries(FILES)) repository.write(file, text);
  for (const vm of vms) {
    repository.write(moduleOf(vm), VM_MODULE);
    repository.write(`vms/${vm}/secrets.yaml`, `token: ENC[${vm}]\n`);
  }
  await repository.lock();
}

/** Like sops-nix, it checks that each file exists, hashes it, and lists it in a manifest. */
const SECRETS_FLAKE = `{
  outputs = _: {
    nixosModules.default = { config, lib, pkgs, ... }:
      let
        entryOf = _: file:
          assert builtins.pathExists file;
          { inherit file; hash = builtins.hashFile "sha256" file; };
        manifest = builtins.toJSON (lib.mapAttrs entryOf config.secrets.files);
      in
      {
        options.secrets.files = lib.mkOption { type = lib.types.attrsOf lib.types.path; };
        config.environment.etc."secrets.json".source = pkgs.writeText "manifest.json" manifest;
      };
  };
}
`;

const INPUTS: Record<string, Record<string, string>> = {
  secrets: { "flake.nix": SECRETS_FLAKE },
  tool: {
    "flake.nix": "{ outputs = _: { nixosModules.default = { }; }; }",
    "ci/jobs.nix": "builtins.readDir (dirOf ./.)",
  },
  portable: { "flake.nix": "{ outputs = { darwin, ... }: { nixosModules.default = { }; }; }" },
};

const OUTPUTS = `nixosModules = {
  agent = ./modules/agent.nix;
  secrets = import ./modules/secrets.nix;
};
packages.x86_64-linux.agent = nixpkgs.legacyPackages.x86_64-linux.callPackage ./pkgs/agent { };`;

const VM_MODULE = `{
  imports = [ ../../modules/tuning.nix ];
  networking.firewall.allowedTCPPorts = [ 8080 ];
  secrets.files.token = ./secrets.yaml;
}
`;

const FILES = {
  "secrets/common.yaml": "password: ENC[common]\n",
  "modules/tuning.nix": '{ boot.kernel.sysctl."vm.swappiness" = 10; }\n',
  "modules/secrets.nix": `{ inputs, ... }:
{
  imports = map (input: input.nixosModules.default) (with inputs; [ secrets tool portable ]);
  secrets.files.common = ../secrets/common.yaml;
}
`,
  "modules/agent.nix": `{ self, pkgs, ... }:
{
  environment.systemPackages = [ self.packages.\${pkgs.stdenv.hostPlatform.system}.agent ];
}
`,
  "pkgs/agent/agent.sh": "#!/bin/sh\nuptime\n",
  "pkgs/agent/default.nix": `{ lib, stdenvNoCC }:
stdenvNoCC.mkDerivation {
  pname = "agent";
  version = "1.0";
  src = lib.cleanSource ./.;
  installPhase = "install -D agent.sh $out/bin/agent";
}
`,
};
