/** A `recover` on other machines, with the real bucket and without a state. */
import {
  formatVmMarks,
  makeVmIdentity,
  parseVmMarks,
  toVmMark,
} from "../../../../../../src/recovery/contract/vmMarks";
import { NODES, VMS, copyOf } from "./world";
import type { Cluster, Machines, World } from "./world";

/** The names of its volumes begin with this. */
export const REHEARSED = "rehearsed-";

/** Undefined if the bucket has no backup of the site's cluster. */
export function rehearseRecovery(world: World): Machines | undefined {
  const backup = world.bucket.findLast(
    ({ isReal, cluster }) => isReal && cluster.uid === world.cluster.uid,
  );
  if (backup === undefined) return undefined;
  const cluster: Cluster = {
    ...copyOf(backup.cluster),
    marks: markSuccessors(world),
    backups: "agent",
    bound: new Map(),
    waits: new Map(),
    began: world.tick(),
    isRestored: true,
  };
  const host = world.newHost("elsewhere");
  for (const name of VMS) {
    const vm = { name, host, born: world.now, filesMade: world.now, startsWithHost: true };
    host.vms[name] = { ...vm, disk: new Map(), ...(name === "kc1" && { cluster }) };
  }
  for (const [pvc, { name: volume }] of world.cluster.bound) {
    const from = world.snapshots.get(pvc)?.findLast((one) => one.volume === volume);
    if (!from?.isWhole) continue;
    const since = world.tick();
    const name = `${REHEARSED}${since}`;
    host.vms[NODES[0]]?.disk.set(name, from.writes);
    const generation = world.noteChoice(cluster);
    cluster.bound.set(pvc, { pvc, name, node: NODES[0], since, isChosen: true, generation });
  }
  return host.vms;
}

function markSuccessors(world: World): string {
  const known = world.bucket.flatMap(({ cluster }) => parseVmMarks(cluster.marks));
  const own = VMS.map((name) => {
    const earlier = known.filter(({ vm }) => vm === name).map(({ identity }) => identity);
    return toVmMark(name, makeVmIdentity([undefined, ...earlier], world.drawVmId()));
  });
  return formatVmMarks([...known, ...own]);
}
