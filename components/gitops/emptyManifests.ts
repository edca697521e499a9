/** Flux's manifests without an object. They do no harm once Flux runs. */
import { z } from "zod";
import type { SiteModel } from "../../site/model";
import { askEngine, fullStackName } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";

export type Machines = Pick<SiteModel, "vms" | "hypervisors" | "cluster">;

/** Only the cluster itself knows whether an imported one has Flux. */
export const isImported = ({ vms, cluster }: Machines): boolean =>
  cluster?.caFingerprint !== undefined || vms.some((vm) => vm.import && vm.role !== undefined);

const state = z.object({ outputs: z.record(z.string(), z.unknown()).default({}) });
const running = z.object({
  type: z.literal("microvm:index:FluxControllers"),
  outputs: z.object({ writers: z.looseObject({}).refine((all) => Object.keys(all).length > 0) }),
});

async function hadFlux(): Promise<boolean> {
  const stackName = fullStackName();
  const found = await askEngine("pulumi:pulumi:readStackResourceOutputs", { stackName });
  const { outputs } = state.parse(found?.toJavaScript() ?? {});
  return Object.values(outputs).some((one) => running.safeParse(one).success);
}

export async function refuseUnlessFluxRuns(site: Machines, fault: string): Promise<void> {
  if (!isImported(site) && !(await hadFlux())) throw new pulumi.RunError(fault);
  void pulumi.log.warn(fault);
}
