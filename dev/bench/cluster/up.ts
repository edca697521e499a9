/**
 * An `up` of a cluster of three controllers and two workers from nothing, beside the sum of what it
 * must wait for on its longest path.
 */
import { join } from "node:path";
import { labSource } from "../../lab/paths";
import { say, step } from "../../support/progress";
import { clusterPlace, type Ours } from "../ours";
import { clusterSite } from "../site";
import { pathOf, sum } from "./path";
import type { Path } from "./path";
import { memberTimes } from "./times";

const SHAPE = { controllers: 3, workers: 2 };

export interface UpRound extends Path {
  ours: number;
  criticalPath: number;
}

/** The first round is not measured: it builds the systems, and later rounds find them built. */
export function measureUps(rounds: number, ours: Ours): Promise<UpRound[]> {
  const site = clusterSite(SHAPE, clusterPlace(join(labSource, "flake")));
  return measured("3 controllers and 2 workers", rounds, async () => {
    try {
      return await upFromNothing(ours, site);
    } finally {
      await ours.stack.destroy();
    }
  });
}

export async function measured(
  title: string,
  rounds: number,
  run: () => Promise<UpRound>,
): Promise<UpRound[]> {
  const all: UpRound[] = [];
  await step(`${title}, unmeasured`, run);
  for (let round = 1; round <= rounds; round++) {
    await step(`${title}, round ${round} of ${rounds}`, async () => {
      const up = await run();
      all.push(up);
      say(`    up ${up.ours.toFixed(2)} s, longest path ${up.criticalPath.toFixed(2)} s`);
      for (const { what, seconds } of [...up.waits, ...up.between]) {
        say(`      ${seconds.toFixed(2).padStart(6)} s  ${what}`);
      }
    });
  }
  return all;
}

/** `more`: what follows the path of the cluster. */
export async function upFromNothing(
  ours: Ours,
  site: string,
  more: (cluster: Path, ended: number) => Promise<Path> | Path = (cluster) => cluster,
): Promise<UpRound> {
  const began = Date.now() / 1000;
  const seconds = await ours.run(site);
  // The settings of the stack were written first, which is not part of the `up`.
  const ended = Date.now() / 1000;
  const cluster = pathOf(await memberTimes(), Math.max(began, ended - seconds), ended);
  const path = await more(cluster, ended);
  return { ours: seconds, criticalPath: sum(path.waits), ...path };
}
