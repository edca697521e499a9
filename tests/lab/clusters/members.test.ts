/**
 * Members of a cluster as resources: they join, stop, leave, come back under their old addresses,
 * and get newer versions of k0s. They are drained where they go down, also when their hypervisor
 * reboots. The cluster stays the same one all the time. quorum.test.ts has the changes in turn.
 */
import { checkRecording } from "../../previewRecordings";
import { soakDescribe, soakTest } from "../../selection";
import { CONTROLLER_ADDRESS, useCluster } from "../cluster";
import { loggedAt } from "../journal";
import { execute } from "../lab";
import { joins } from "./members/joins";
import { CONTROLLERS, WORKERS, begin, expectCluster, flake, site, siteOf } from "./members/members";
import { reboots, rebootsInTurn } from "./members/reboots";
import { rollingChanges } from "./members/rollingChanges";
import { upgrades } from "./members/upgrades";
import { recorded } from "../previewRecording";

useCluster(site);
afterAll(() => flake.remove());

soakTest("all members join from nothing by one up", async () => {
  await begin();
  await expectCluster("c1", CONTROLLERS, WORKERS);
  expect(await execute("kubectl", "get", "nodes")).toMatch(/^w1 +Ready /m);
  // The joins of workers overlap: both begin before one ends.
  const timesOf = (text: string) => Promise.all(["w1", "w2"].map((name) => loggedAt(name, text)));
  const [begun, ended] = [
    await timesOf("joining the cluster"),
    await timesOf("replacing the join token"),
  ];
  expect(Math.max(...begun)).toBeLessThan(Math.min(...ended));
});

soakTest("a preview of members that leave and change is as recorded", async () => {
  await begin();
  const api = { endpoint: CONTROLLER_ADDRESS(1), sans: ["k8s.example.org"] };
  await siteOf({ "cluster.api": api }, ["c3", "w2"]);
  checkRecording("cluster", await recorded());
  await siteOf();
});

describe("another change", rollingChanges);
describe("a founded cluster", joins);
describe("a hypervisor with members", reboots);
describe("versions of k0s", upgrades);
soakDescribe("with one controller, both hosts reboot in turn", rebootsInTurn);
