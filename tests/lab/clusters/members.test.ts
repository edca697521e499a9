/**
 * Members of a cluster as resources: they join, change in turn, leave, come back under their old
 * addresses, and get newer versions of k0s. Controllers change one at a time, workers up to
 * maxUnavailable, drained where they go down, also when their hypervisor reboots. The cluster stays
 * the same one all the time. quorum.test.ts has the guards.
 */
import { checkRecording } from "../../previewRecordings";
import { soakDescribe, soakTest } from "../../selection";
import { PROVIDER_USER, audited } from "../audit";
import {
  CONTROLLER_ADDRESS,
  downtimes,
  each,
  expectNoTokens,
  mostDown,
  useCluster,
} from "../cluster";
import { loggedAt } from "../journal";
import { execute, expectNoChanges, on, up } from "../lab";
import { joins } from "./members/joins";
import {
  CONTROLLERS,
  MEMBERS,
  WORKERS,
  begin,
  expectCluster,
  expectWhole,
  flake,
  found,
  site,
  siteOf,
} from "./members/members";
import { reboots, rebootsInTurn } from "./members/reboots";
import { rollingChanges } from "./members/rollingChanges";
import { upgrades } from "./members/upgrades";
import { recorded } from "../previewRecording";

useCluster(site);
afterAll(() => flake.remove());

soakTest("all members join from nothing by one up", async () => {
  await siteOf(each(MEMBERS, "memory", "264MiB"));
  await found();
  await expectCluster("c1", CONTROLLERS, WORKERS);
  expect(await execute("kubectl", "get", "nodes")).toMatch(/^w1 +Ready /m);
  // The joins of workers overlap: both begin before one ends.
  const timesOf = (text: string) => Promise.all(["w1", "w2"].map((name) => loggedAt(name, text)));
  const [begun, ended] = [
    await timesOf("joining the cluster"),
    await timesOf("replacing the join token"),
  ];
  expect(Math.max(...begun)).toBeLessThan(Math.min(...ended));
  // No token of a join is left: not in the cluster, and only dummies in the guests.
  await expectNoTokens("c1");
  for (const member of ["c2", "w1"]) {
    expect(await on(member, "base64 -d /etc/k0s/k0stoken | gzip -dc")).toContain("000000.0000");
  }
  await expectNoChanges();
});

soakTest(
  "memory: controllers one at a time, workers two at once; a second up is empty",
  async () => {
    const from = new Date();
    await siteOf();
    await up();
    await expectWhole();
    const controllers = await downtimes(CONTROLLERS);
    expect(controllers.map(({ name }) => name)).toEqual(CONTROLLERS);
    expect(mostDown(controllers)).toBe(1);
    expect(mostDown(await downtimes(WORKERS))).toBe(2);
    expect(mostDown(await downtimes(MEMBERS))).toBe(2);
    const calls = await audited(CONTROLLERS, from, new Date());
    for (const worker of WORKERS) {
      expect(calls).toContain(`${PROVIDER_USER} cordon nodes ${worker}`);
    }
    await expectNoChanges();
  },
);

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
