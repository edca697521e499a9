/**
 * Troubles of a small cluster in daily use. The preview names each, and its remedy ends with an
 * empty preview. Each scenario ends with the site of `siteWith`.
 */
import { awaitNodes, useCluster } from "../cluster";
import { expectNoChanges } from "../lab";
import { lostKey } from "./troubles/lostKey";
import { members } from "./troubles/members";
import { onlyController } from "./troubles/single";
import { SMALL_CLUSTER, site, siteWith } from "./troubles/site";
import { soakDescribe } from "../../selection";

useCluster(site, SMALL_CLUSTER);

soakDescribe("a small cluster", () => {
  describe("members", members);
  describe("the only controller", onlyController);
  describe("a lost operator key", lostKey);

  // The scenarios stand above this test.
  test("in the end, the cluster is whole and nothing is left to do", async () => {
    await siteWith();
    await awaitNodes("c1", ["w1", "w2"]);
    await expectNoChanges();
  });
});
