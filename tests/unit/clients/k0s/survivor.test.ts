/** A controller that runs commands of k0s for the others, also if it has started only now. */
import { documented } from "../../../troubleshooting";
import { contextOf } from "../../provider/context";
import { RUNNING } from "../../provider/resources/k0sCluster/clusterViews";
import { GuestStandIn } from "../../provider/clusterStandIns";
import { findLiveController } from "../../../../src/clients/k0s/identity";

const STARTING = { ...RUNNING, isApiReady: false };
const call = contextOf("urn");
const cluster = { name: "production", caFingerprint: RUNNING.caFingerprint };

test("one that was read while it started is read again, if no other one answers", async () => {
  const kc1 = new GuestStandIn("kc1", STARTING);
  const kc2 = new GuestStandIn("kc2", RUNNING);
  expect(await findLiveController(call, cluster, [kc1, kc2])).toBe(kc2);
  expect(kc1.reads).toBe(1);
  kc1.readAgain = () => Promise.resolve(RUNNING);
  expect(await findLiveController(call, cluster, [kc1])).toBe(kc1);
});

test("without one, the error names each controller and its cause", async () => {
  const away = new GuestStandIn("kc2", RUNNING);
  away.isSilent = true;
  const controllers = [new GuestStandIn("kc1", STARTING), away];
  const failure = findLiveController(call, cluster, controllers);
  await expect(failure).rejects.toThrow(documented("lost quorum", 1));
  await expect(failure).rejects.toThrow(/^production: no controller.*kc2: no answer; kc1: its API/);
});
