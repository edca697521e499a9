/** The warning before a command erases a disk of a former worker. */
import { vmHostName } from "../../../base/clusterConfig";
import { within } from "../../../base/wait";
import { observeLocalData } from "../../clients/localData";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { isVolumeBound, listPersistentVolumes, pvcTitle } from "../../../clients/kube/volumes";
import { errorText } from "../../../contract/errors";
import { openWorkerDisks } from "../../../observation/workerDisks";
import type { Context } from "../../../provider/lifecycle/resource";
import { isResource } from "../../../commands/pulumi/resources";
import { openStackCluster } from "../../../commands/stack/cluster";
import { withClusterApi } from "../releasedVolumes";
import type { StackHosts } from "../../../commands/stack/stackHosts";
import type { StackState } from "../../../commands/stack/state";
import type { Terminal } from "../../../commands/terminal/terminal";

/** Names the PVCs whose data may be on the disks of this VM. */
export async function warnOfPvcData(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
  vm: string,
): Promise<void> {
  const hasCluster = state.resources.some((one) => isResource(one, "K0sCluster"));
  if (!hasCluster || state.config.cluster === undefined) return;
  const { context } = openStackCluster(terminal, stackHosts, state);
  const warn = (...lines: string[]): void =>
    terminal.note(terminal.paint("yellow", lines.join("\n  ")));
  try {
    const lines = await terminal.during("looking at the PVCs", () =>
      withClusterApi(context, vm, () => describeUnservedVolumes(context, vm)),
    );
    if (lines.length > 0) warn("Warning: this may be the only copy of these PVCs:", ...lines);
  } catch (error) {
    if (context.signal.aborted) throw error;
    warn(`Warning: whether ${vm} has data of PVCs was not checked: ${errorText(error)}`);
  }
}

/**
 * One line for each volume that no member has. The host name of a removed VM is not recorded, so
 * the volumes of all former workers count, unless some name this VM.
 */
async function describeUnservedVolumes(context: Context, vm: string): Promise<string[]> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const volumes = await listPersistentVolumes(cluster.objects(limits));
  const { nodes } = await cluster.observe(limits);
  const seen = await observeLocalData(volumes, openWorkerDisks(context, nodes));
  const lost = [...seen].flatMap(([volume, { data, loss }]) =>
    data === "gone" && loss !== undefined ? { volume, ...loss } : [],
  );
  const own = lost.filter(({ node }) => node === vmHostName(cluster.config, vm));
  const shown = own.length > 0 ? own : lost.filter(({ cause }) => cause === "node left");
  return shown.map(({ volume, node }) => {
    const kind = isVolumeBound(volume) ? "volume" : "released volume";
    return `${pvcTitle(volume.spec.claimRef)}: its ${kind} ${volume.metadata.name} on ${node}`;
  });
}
