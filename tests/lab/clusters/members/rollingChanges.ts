/** Members change in turn. One that does not come back stops the others; the next up goes on. */
import { soakTest } from "../../../selection";
import { PROVIDER_USER, audited } from "../../audit";
import {
  CONTROLLER_ADDRESS,
  downtimes,
  each,
  mostDown,
  kubectl,
  etcdMemberObjects,
} from "../../cluster";
import { bootId, expectNoChanges, failingPreview, failingUp, on, preview, up } from "../../lab";
import { CONTROLLERS, MEMBERS, WORKERS, begin, expectWhole, flake, siteOf } from "./members";

/** Nodes that the provider made unschedulable during the work. */
async function cordonsDuring(work: () => Promise<unknown>): Promise<string[]> {
  const from = new Date();
  await work();
  const lines = await audited(CONTROLLERS, from, new Date());
  return lines.filter((line) => line.startsWith(`${PROVIDER_USER} cordon nodes `));
}

export function rollingChanges(): void {
  beforeAll(begin);
  soakTest("a package: live switches, and nobody is drained", async () => {
    const boots = await Promise.all(MEMBERS.map(bootId));
    flake.setPackages({ "lab-app": "2.0" });
    expect(await cordonsDuring(up)).toEqual([]);
    expect(await Promise.all(MEMBERS.map(bootId))).toEqual(boots);
    await expectWhole();
    await expectNoChanges();
  });

  soakTest("k0s's configuration: k0s restarts on one controller after another", async () => {
    const boots = await Promise.all(CONTROLLERS.map(bootId));
    const api = { endpoint: CONTROLLER_ADDRESS(1), sans: ["k8s.example.org"] };
    await siteOf({ "cluster.api": api });
    await up();
    const spans = await downtimes(CONTROLLERS);
    expect(spans.map(({ name }) => name)).toEqual(CONTROLLERS);
    expect(mostDown(spans)).toBe(1);
    expect(await Promise.all(CONTROLLERS.map(bootId))).toEqual(boots);
    await expectWhole();
    await siteOf();
    await up();
  });

  soakTest("a member that the site stops is drained, and starts again", async () => {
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
    await siteOf();
    await up();
    await expectWhole();
    await expectNoChanges();
  });

  soakTest("a pod without a controller is not deleted by the restart of its node", async () => {
    await kubectl("c1", `run debug --image=web --overrides='{"spec":{"nodeName":"w1"}}'`);
    await siteOf({ "vms.w1.restart": "1" });
    expect(await failingPreview()).toMatch(/w1 cannot be drained, .*default\/debug/);
    await kubectl("c1", "delete pod debug");
    await siteOf();
  });

  soakTest(
    "all members stop at once, and start again with their data and their votes",
    async () => {
      const votes = await etcdMemberObjects("c1");
      await siteOf({ "cluster.running": false });
      await up();
      for (const host of ["hv1", "hv2"]) {
        expect(await on(host, "systemctl list-units -q 'microvm@*'")).toBe("");
      }
      await siteOf();
      await up();
      await expectWhole();
      expect(await etcdMemberObjects("c1")).toEqual(votes);
    },
  );

  soakTest("a node that is not Ready again stops the others, and up goes on", async () => {
    const boots = await Promise.all(WORKERS.map(bootId));
    // After the next start of k0s, the lab's kubelet hangs. Any worker can be the first.
    const kubelet = "/var/lib/k0s/bin/kwok";
    const hang = `mkdir -p /var/lib/k0s/bin; printf '#!/bin/sh\\nexec sleep infinity' >${kubelet}`;
    await Promise.all(WORKERS.map((name) => on(name, `${hang}; chmod +x ${kubelet}`)));
    const changes = {
      ...each(WORKERS, "restart", "1"),
      ...each(WORKERS, "startTimeout", "40s"),
      "cluster.maxUnavailable": 1,
    };
    await siteOf(changes);
    const text = await failingUp();
    const failed = /(w\d): timed out after \d+ s waiting until its node is Ready again/.exec(text);
    const first = failed?.[1] ?? "";
    const others = WORKERS.filter((name) => name !== first);
    expect(others).toHaveLength(WORKERS.length - 1);
    const skipped = `skipped: the change of ${first} failed earlier in this run`;
    for (const name of others) expect(text).toContain(`${name}: ${skipped}`);
    const now = await Promise.all(WORKERS.map(bootId));
    expect(WORKERS.filter((_, index) => now[index] !== boots[index])).toEqual([first]);
    await Promise.all(WORKERS.map((name) => on(name, `rm ${kubelet}`)));
    await on(first, "systemctl restart k0s");
    await up();
    await expectWhole();
    const after = await Promise.all(WORKERS.map(bootId));
    expect(after.filter((boot) => boots.includes(boot))).toEqual([]);
    await expectNoChanges();
    await siteOf();
    await up();
  });
}
