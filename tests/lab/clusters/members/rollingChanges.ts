/** Which changes drain a member: a live switch does not, and a stop does. */
import { soakTest } from "../../../selection";
import { PROVIDER_USER, audited } from "../../audit";
import { bootId, expectNoChanges, on, preview, up } from "../../lab";
import { CONTROLLERS, MEMBERS, begin, expectWhole, flake, siteOf } from "./members";

/** Nodes that the provider made unschedulable during the work. */
async function cordonsDuring(work: () => Promise<unknown>): Promise<string[]> {
  const from = new Date();
  await work();
  const lines = await audited(CONTROLLERS, from, new Date());
  return lines.filter((line) => line.startsWith(`${PROVIDER_USER} cordon nodes `));
}

export function rollingChanges(): void {
  beforeAll(begin);
  soakTest("a member that the site stops is drained", async () => {
    await siteOf({ "vms.w2.running": false });
    // The provider's configuration says which members run.
    expect(Object.keys(await preview()).sort()).toEqual([
      ...["K0sCluster cluster", "K0sNode w2"],
      expect.stringMatching(/^pulumi:providers:microvm /),
    ]);
    const cordons = await cordonsDuring(up);
    expect(cordons[0]).toBe(`${PROVIDER_USER} cordon nodes w2`);
    expect(await on("hv2", "systemctl is-active microvm@w2 || true")).toBe("inactive");
    await expectNoChanges();
  });

  soakTest("it starts again, and a package switches the others live without a drain", async () => {
    const others = MEMBERS.filter((name) => name !== "w2");
    const boots = await Promise.all(others.map(bootId));
    flake.setPackages({ "lab-app": "2.0" });
    await siteOf();
    expect(await cordonsDuring(up)).toEqual([]);
    expect(await Promise.all(others.map(bootId))).toEqual(boots);
    await expectWhole();
    await expectNoChanges();
  });
}
