/** That one `pkgs` for many systems changes no store path, with the real inputs. */
import { z } from "zod";
import { holds, same, type Report } from "../report";
import { entry } from "./facts";
import { directoriesOf, evaluate, type Inputs } from "./real";
import { template, writeSite } from "./sites";

const pkgs = z.object({ pname: z.string(), drvPath: z.string(), allowUnfree: z.boolean() });
const systems = z.record(
  z.string(),
  z.object({
    ...{ isShared: z.boolean(), pkgs, pkgsAlone: pkgs },
    ...{ path: z.string().optional(), pathAlone: z.string().optional() },
  }),
);

export async function checkSharedPkgs(report: Report, site: string, inputs: Inputs): Promise<void> {
  await report.check("systems build the same with a shared `pkgs` as with their own", async () => {
    writeSite(template(), site);
    const found = systems.parse(await evaluate("shared.nix", { ...directoriesOf(inputs), site }));
    for (const [name, one] of Object.entries(found)) {
      same(one.pkgs, one.pkgsAlone, `the packages of ${name}`);
      same(one.path, one.pathAlone, `the derivation of ${name}`);
    }
    const sharing = Object.keys(found).filter((name) => entry(found, name).isShared);
    same(sharing, ["arm", "common", "hypervisor", "worker"], "systems that share");
    holds(entry(found, "common").pkgs.allowUnfree, "nixpkgs.config of a common module");
    holds(entry(found, "own").pkgs.pname.includes("-kw1"), "the overlay of one VM");
  });
}
