/** The path of a copy's backups follows its cluster, in the settings and in Flux's plan. */
import * as pulumi from "@pulumi/pulumi";
import { copySettingsToApply, copySettingsToRead } from "../../../../components/gitops/copyBackups";
import { knownOutput } from "../../../../components/sdk/registration";

const FIRST_CA = "9F:86:D0:81:88:4C:7D:65:9A:2F";
const SECOND_CA = "60:30:3A:E2:2B:99:88:61:BC:E3";

/** The paths in a run of dev-1 whose cluster has the CA `live`, and whose state has `recorded`. */
async function pathsInRun(live: string, recorded?: string) {
  const cluster = { type: "microvm:index:K0sCluster", outputs: { caFingerprint: recorded } };
  const call = () => ({ outputs: recorded === undefined ? {} : { cluster } });
  const newResource = () => ({ id: "", state: {} });
  await pulumi.runtime.setMocks({ newResource, call }, "site", "dev-1");
  const settings = { CLAIM_BACKUP_PATH: "site.dev-1" };
  const planned = await copySettingsToRead(settings);
  const applied = copySettingsToApply(settings, pulumi.output(live));
  return {
    planned: planned["CLAIM_BACKUP_PATH"],
    applied: await knownOutput(pulumi.output(applied["CLAIM_BACKUP_PATH"])),
  };
}

test("later runs plan and apply the path of the first one, without a lease", async () => {
  const path = "site.dev-1.9f86d081884c7d65";
  expect(await pathsInRun(FIRST_CA)).toEqual({ planned: "site.dev-1.new", applied: path });
  expect(await pathsInRun(FIRST_CA, FIRST_CA)).toEqual({ planned: path, applied: path });
});

test("a new cluster gets a new path, even with the state of the previous one", async () => {
  expect((await pathsInRun(SECOND_CA, FIRST_CA)).applied).toBe("site.dev-1.60303ae22b998861");
});
