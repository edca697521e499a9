/** The evaluation refuses a flake that has the modules of another release than the package. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { checkOwnModules } from "../../src/evaluation/ownModules";
import { findFlakeSnapshot } from "../../src/evaluation/source";
import { run } from "./flakes";
import { SiteRepository } from "./siteRepository";

const MODULE = "nixos/modules/hypervisor.nix";
const REFUSAL = `is not the release that npm has installed: ${MODULE} differs`;

let repository: SiteRepository;
beforeEach(() => {
  repository = new SiteRepository();
});
afterEach(() => repository.at.remove());

test("an input of another release is refused, also under another name", async () => {
  appendFileSync(join(repository.input, MODULE), "# Another release.\n");
  repository.lock();
  await expect(repository.pass()).rejects.toThrow(REFUSAL);

  repository.vendor();
  appendFileSync(join(repository.root, "vendor/pulumi-microvm", MODULE), "# Another release.\n");
  await expect(repository.pass()).rejects.toThrow(REFUSAL);

  repository.replace("flake.nix", "pulumi-microvm.url", "ours.url");
  repository.replace("flake.nix", "      pulumi-microvm,", "      ours,");
  repository.replace("flake.nix", /pulumi-microvm\.lib/g, "ours.lib");
  repository.lock();
  await expect(repository.pass()).rejects.toThrow(REFUSAL);
});

test("the module of a host that pins another commit is a warning", async () => {
  repository.vendor();
  const pin =
    'builtins.fetchGit {\n    url = "https://git.example.org/ours";\n    rev = "0a";\n  }';
  repository.write("hosts/hv1.nix", `let\n  pulumi-microvm = ${pin};\nin { }\n`);
  repository.write("hosts/hv2.nix", "let\n  pulumi-microvm = ./pulumi-microvm;\nin { }\n");
  const stated = { flake: repository.root, site: `path:${join(repository.root, "site")}` };
  const { snapshot, fault } = await findFlakeSnapshot(run, stated, repository.at.directory);
  if (snapshot === undefined) throw new Error(fault);
  expect(await checkOwnModules(run, snapshot)).toEqual([
    expect.stringContaining("the modules for hosts/hv1.nix are of another release"),
  ]);
});
