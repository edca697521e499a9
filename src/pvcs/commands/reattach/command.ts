/** `pulumi-microvm reattach NAME...`: gives released volumes or directories to PVCs. */
import { parseUrn } from "../../../base/urn";
import { noteChosenVolumes } from "../../../backups/commands/pvcs/generation";
import { openBackupAgents } from "../../../backups/observation/agent";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { Pod } from "../../../clients/kube/objects";
import type { PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { isVolumeDataGone } from "../../../observation/apps";
import { takeBaseline } from "../../../commands/ending/baseline";
import { planToAttach } from "../../../observation/judge/compare";
import type { PvcChange, PlannedEffects } from "../../../observation/judge/compare";
import { endCommand } from "../../../commands/ending/ending";
import type { Ending } from "../../../commands/ending/ending";
import { withStackCluster } from "../../../commands/stack/cluster";
import { withClusterApi } from "../releasedVolumes";
import { CliError, EXIT, failUsage } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { findAdoption } from "./adoption";
import { observeVolumeContents } from "./contents";
import { reattachVolumes } from "./reattach";
import type { AttachedVolume, ReattachDialog } from "./reattach";

export interface ReattachFlags extends StackFlags {
  /** Do not ask before pods are restarted. */
  yes: boolean;
  /** The PVC that gets the volume. Default: the one that had it. */
  pvc?: PvcName;
}

export function reattachCommand(
  terminal: Terminal,
  names: readonly string[],
  flags: ReattachFlags,
): Promise<ExitCode> {
  if (flags.pvc !== undefined && names.length > 1) {
    failUsage("a PVC has only one volume", "Pass one name with --pvc.");
  }
  return withStackCluster(terminal, flags, async ({ context, state, hosts }) => {
    const site = { terminal, flags, state, hosts };
    const before = await takeBaseline(site);
    const { stack } = parseUrn(context.urn);
    const question = `Restart them in the stack ${stack}?`;
    const confirm = async (
      pvc: string,
      pods: readonly Pod[],
      isDeleted: boolean,
    ): Promise<void> => {
      terminal.note(restartText(`${pvc} of ${stack}`, pods, isDeleted));
      const agrees = flags.yes || (await askYesNo(question, "Pass --yes.", false, context.signal));
      if (!agrees) throw new CliError("no pod was restarted", EXIT.usage);
    };
    const isDataGone = (volume: PersistentVolume): Promise<boolean> =>
      isVolumeDataGone(context, volume);
    const dialog: ReattachDialog = {
      confirm,
      isDataGone,
      observeContents: (volumes) => observeVolumeContents(context, volumes),
      status: context.status,
    };
    const done = await withClusterApi(context, list(names), async (api) => {
      const targets = names.map(
        async (name) =>
          (await findAdoption(context, name, flags.pvc)) ?? { name, claim: flags.pvc },
      );
      const attached = await reattachVolumes(api, context, await Promise.all(targets), dialog);
      const work = {
        objects: new KubeRestClient(api, context),
        agents: openBackupAgents(context),
        call: context,
      };
      await noteChosenVolumes(
        work,
        attached.map(({ volume }) => volume),
      );
      return attached;
    });
    return endCommand(site, { ...describeResults(stack, done), before });
  });
}

function restartText(pvc: string, pods: readonly Pod[], isDeleted: boolean): string {
  const lines = pods.map(({ name, controller }) =>
    controller !== undefined
      ? `  ${name}`
      : `  ${name} (it has no controller, so it does not come back)`,
  );
  const first = isDeleted
    ? `The PVC ${pvc} is being deleted. Its volume is retained now, and gets a new PVC.`
    : `The PVC ${pvc} has another volume now, which is not erased.`;
  return [`${first} These pods restart:`, ...lines].join("\n");
}

function describeResults(
  stack: string,
  results: readonly AttachedVolume[],
): Omit<Ending, "before"> {
  const done = results.map((result) => describeOutcome(stack, result)).join(". ");
  const reserved = results.filter(({ isBound }) => !isBound).map(({ pvc }) => pvc);
  const bound = results.filter(({ isBound }) => isBound);
  const attached: PlannedEffects = bound.length === 0 ? {} : planToAttach(bound);
  const isPvcChangePlanned = (pvc: string, change: PvcChange): boolean =>
    reserved.includes(pvc) || attached.isPvcChangePlanned?.(pvc, change) === true;
  return {
    words: { good: `${done}.`, done, details: results.flatMap(describeDetails) },
    planned: { ...attached, isPvcChangePlanned },
  };
}

const describeOutcome = (stack: string, { volume, size, pvc, isBound }: AttachedVolume): string =>
  isBound
    ? `The PVC ${pvc} of ${stack} has the volume ${volume} (${size})`
    : `The volume ${volume} is reserved for the next PVC ${pvc} of ${stack}`;

function describeDetails({ size, isBound, replaced }: AttachedVolume): string[] {
  if (isBound) return replaced.length === 0 ? [] : [`Kept as released: ${list(replaced)}`];
  return [
    `Commit that PVC unless the tree has it, and run ${ownCommand("up")}. If it asks ` +
      `for more than ${size} or for other access modes, repeat this command then.`,
  ];
}
