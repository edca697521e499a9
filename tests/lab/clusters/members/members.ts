/** The cluster of clusters/members.test.ts: its members and its site. */
import { awaitNodes, caFingerprint, clusterSite, expectMembers, kubectl } from "../../cluster";
import { up } from "../../lab";
import { FlakeCopy, SiteCopy } from "../../site";

export const CONTROLLERS = ["c1", "c2", "c3"];
export const WORKERS = ["w1", "w2", "w3"];
export const MEMBERS = [...CONTROLLERS, ...WORKERS];
const SHAPE = { controllers: CONTROLLERS.length, workers: WORKERS.length };

export const site = new SiteCopy();
export const flake = new FlakeCopy();
let ca = "";

/** The site with changes, and without some of the VMs. */
export function siteOf(changes: Record<string, unknown> = {}, without: string[] = []) {
  const base = { "cluster.maxUnavailable": 2, flake: flake.reference };
  return site.set({ ...clusterSite(SHAPE, { without }), ...base, ...changes });
}

/** Founds the cluster, unless an earlier test has. So a group of tests can run alone. */
export async function begin(): Promise<void> {
  if (ca !== "") return;
  await siteOf();
  await up();
  ca = await caFingerprint("c1");
}

/** The cluster is the one that was founded, and has exactly these members. */
export const expectCluster = (
  by: string,
  controllers: string[],
  workers: string[],
): Promise<void> => expectMembers(by, { controllers, workers, ca });

/** All members are there, and their nodes are Ready and schedulable. */
export async function expectWhole(): Promise<void> {
  await awaitNodes("c1", WORKERS);
  await expectCluster("c1", CONTROLLERS, WORKERS);
  expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
}
