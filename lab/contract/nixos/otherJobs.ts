/** Our modules beside other modules of NixOS and microvm.nix, with the real inputs. */
import { z } from "zod";
import { matches, same, type Report } from "../report";
import { directoriesOf, evaluate, type Inputs } from "./real";

const strings = z.array(z.string());
const facts = z.object({
  forwarded: z.record(z.string(), strings),
  networkdConf: z.string(),
  trunk: z.string(),
  warnings: z.object({ nat: strings, ownUnit: strings }),
  failing: z.object({ ownUnits: strings, storeOnDisk: strings }),
});

export async function checkOtherJobs(report: Report, inputs: Inputs): Promise<void> {
  await report.check("a host keeps its other jobs, and conflicts are refused", async () => {
    const { nixpkgs, microvm } = directoriesOf(inputs);
    const found = facts.parse(await evaluate("otherJobs.nix", { nixpkgs, microvm }));
    const { warnings, failing } = found;
    const forwarded = { docker: ["ipv4"], all: ["ipv4", "ipv6"], onlyIPv4: ["ipv4"] };
    same(found.forwarded, forwarded, "forwarded families");
    matches(found.networkdConf, /^ManageForeignRoutingPolicyRules=false$/m, "networkd.conf");
    matches(found.trunk, /^DHCP=no\nIPv6AcceptRA=false$/m, "a bond with only VLANs");
    same(warnings.nat, [], "warnings of a host with dhcpcd and a nat network");
    matches(warnings.ownUnit.join(), /networkd and dhcpcd/, "warnings with a unit for its card");
    matches(failing.ownUnits.join(), /"05-lan".*"10-eno1"/, "assertions about units of the card");
    matches(failing.storeOnDisk.join(), /remove microvm\.storeOnDisk/, "assertions of the VM");
  });
}
