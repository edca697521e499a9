/** The retries of an upgrade do not push out the backup from before it. */
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import { backUpBeforeUpgrade } from "../../../../src/backups/provider/beforeUpgrade";
import { contextOf } from "../../provider/context";
import { RUNNING, view } from "../../provider/resources/k0sCluster/clusterViews";

const member = (host: string) => ({ host, address: "192.0.2.21", role: "controller" });
const config = clusterConfigSchema.parse({
  name: "production",
  drain: {},
  members: { kc1: member("hv1"), kc2: member("hv2") },
  backup: { recipients: ["age1a"] },
});

/** An upgrade continues. hv1 has a backup of this age, and hv2 has none. */
function upgradeGoesOn(hours: number, where: string, isAnswering = true): Promise<void> {
  const context = contextOf("urn");
  const time = new Date(Date.now() - hours * 3_600_000).toISOString().replace(/[-:]|\.\d+/g, "");
  const lines = [`backup\t${time}.tar.gz.age\t9\t${where}`];
  const hv1 = { ask: () => Promise.resolve(lines) };
  const hv2 = { ask: () => (isAnswering ? Promise.resolve([]) : Promise.reject(new Error("off"))) };
  Object.assign(context.pool.config, { cluster: config });
  Object.assign(context.pool, {
    cluster: () => ({ config, survivor: () => Promise.reject(new Error("a backup is made")) }),
    get: (host: string) => (host === "hv1" ? hv1 : hv2),
    names: () => ["hv1", "hv2"],
  });
  return backUpBeforeUpgrade(context, view([RUNNING, { ...RUNNING, version: "v1.35.3+k0s.0" }]));
}

test("a backup of today is enough, also if the other hypervisor has no copy", async () => {
  await expect(upgradeGoesOn(1, "kept")).resolves.toBeUndefined();
  await expect(upgradeGoesOn(1, "kept", false)).resolves.toBeUndefined();
});

test.each([
  ["an old one", 25, "kept"],
  ["a scheduled one that only its controller has", 1, "shared"],
])("%s is not enough", async (_, hours, where) => {
  await expect(upgradeGoesOn(hours, where)).rejects.toThrow("a backup is made");
});
