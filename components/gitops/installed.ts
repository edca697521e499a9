/** What the last run of the stack has found in the cluster. */
import { z } from "zod";
import { readLastStackState } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";
import { isTakeover } from "./checks";
import type { SiteMachines } from "./checks";

const writing = z.object({ outputs: z.object({ writers: z.looseObject({}) }) });

/** The names of the objects, as in the stack output `ownership`. */
async function lastObjects(): Promise<string[]> {
  const { resources, outputs } = await readLastStackState();
  const writers = resources.map((one) => writing.safeParse(one).data?.outputs.writers);
  return [...writers, outputs["ownership"]].flatMap((owners) => Object.keys(owners ?? {}));
}

export const isInstalled = async (release: string): Promise<boolean> =>
  (await lastObjects()).includes(release);

/** Throws the fault of empty manifests of Flux. Only warns if Flux runs already. */
export async function refuseUnlessFluxRuns(site: SiteMachines, fault: string): Promise<void> {
  const isFlux = (name: string): boolean => /^(Deployment|FluxInstance) flux-system\//.test(name);
  if (!isTakeover(site) && !(await lastObjects()).some(isFlux)) throw new pulumi.RunError(fault);
  void pulumi.log.warn(fault);
}
