/** The programs that users get from nixpkgs: the template's shell has them, and so has the lab. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { checkout } from "../../paths";
import { LAB_VERSIONS, UNAVAILABLE_VERSIONS } from "../../versions";
import { same, type Report } from "../report";
import { entry } from "./facts";
import { directoriesOf, evaluate, type Inputs } from "./real";

const tools = z.object({
  release: z.string(),
  versions: z.record(z.string(), z.string()),
  shells: z.record(
    z.string(),
    z.object({ drvPath: z.string().endsWith(".drv"), packages: z.array(z.string()) }),
  ),
});
type Tools = z.infer<typeof tools>;

/** mkDevShell.nix leaves these out of an older release, in which they are too old. */
const NEW_ENOUGH = ["pulumi", "kubernetes-helm"];

export async function checkTools(report: Report, inputs: Inputs): Promise<void> {
  let found: Tools | undefined;
  await report.check("the template's shell evaluates on each platform", async () => {
    found = tools.parse(await evaluate("tools.nix", directoriesOf(inputs)));
  });
  if (found?.release !== releaseOfTemplate()) return;
  const { release, shells, versions } = found;

  await report.check(`the shell has the Pulumi and the Helm of NixOS ${release}`, () => {
    for (const [platform, { packages }] of Object.entries(shells)) {
      const names = packages.map((name) => name.replace(/-\d.*$/, ""));
      const missing = NEW_ENOUGH.filter((name) => !names.includes(name));
      same(missing, [], `packages that ${platform} lacks`);
    }
  });
  const expected = { ...LAB_VERSIONS, ...UNAVAILABLE_VERSIONS };
  await report.check(`the lab has the minor versions of NixOS ${release}`, () =>
    same(driftBetween(expected, versions), [], "versions to change in dev/lab/versions.ts"),
  );
}

/** The release of NixOS that `init` gives a new repository. */
export function releaseOfTemplate(): string {
  const flake = readFileSync(join(checkout, "templates", "site", "flake.nix"), "utf8");
  const release = /nixpkgs\.url = ".*\/nixos-([\d.]+)"/.exec(flake)?.[1];
  if (release === undefined) throw new Error("the template's flake names no release of NixOS");
  return release;
}

/** One line for each program of the lab that has another minor version than in nixpkgs. */
export function driftBetween(
  lab: Readonly<Record<string, string>>,
  nixpkgs: Readonly<Record<string, string>>,
): string[] {
  const minorOf = (version: string): string => version.split(".", 2).join(".");
  return Object.entries(lab)
    .filter(([name, version]) => minorOf(version) !== minorOf(entry(nixpkgs, name)))
    .map(([name, version]) => `${name}: the lab has ${version}, and nixpkgs ${nixpkgs[name]}`);
}
