/** `pulumi-microvm reattach NAME`: gives a released volume or a directory back to its claim. */
import { parseUrn } from "../../../base/urn";
import type { PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { isVolumeDataGone } from "../../../observation/apps";
import { takeBaseline } from "../../ending/baseline";
import { planToAttach } from "../../ending/compare";
import { endCommand } from "../../ending/ending";
import type { Ending } from "../../ending/ending";
import { withStackCluster } from "../../stack/cluster";
import { withClusterApi } from "../../stack/releasedVolumes";
import { CliError, EXIT } from "../../terminal/errors";
import type { ExitCode } from "../../terminal/errors";
import { askYesNo } from "../../terminal/question";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { adoptVolumeDirectory, findAdoption } from "./adoption";
import { reattachVolume } from "./reattach";
import type { PodUsingPvc, ReattachResult } from "./reattach";

export interface ReattachFlags extends StackFlags {
  /** Do not ask before pods are restarted. */
  yes: boolean;
  /** For a directory that has no volume. */
  claim?: PvcName;
}

export function reattachCommand(
  terminal: Terminal,
  name: string,
  flags: ReattachFlags,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, async ({ context, state, hosts }) => {
    const site = { terminal, flags, state, hosts };
    const before = await takeBaseline(site);
    const { stack } = parseUrn(context.urn);
    const question = `Restart them in the stack ${stack}?`;
    const confirm = async (
      claim: string,
      pods: readonly PodUsingPvc[],
      isDeleted: boolean,
    ): Promise<void> => {
      terminal.note(restartText(`${claim} of ${stack}`, pods, isDeleted));
      const agrees = flags.yes || (await askYesNo(question, "Pass --yes.", false, context.signal));
      if (!agrees) throw new CliError("no pod was restarted", EXIT.usage);
    };
    const isDataGone = (volume: PersistentVolume): Promise<boolean> =>
      isVolumeDataGone(context, volume);
    const request = { name, confirm, isDataGone, status: context.status };
    const done = await withClusterApi(context, name, async (api) => {
      const adoption = await findAdoption(context, name, flags.claim);
      return adoption
        ? adoptVolumeDirectory(api, context, adoption, request)
        : reattachVolume(api, context, request);
    });
    return endCommand(site, { ...describeResult(stack, done), before });
  });
}

function restartText(claim: string, pods: readonly PodUsingPvc[], isDeleted: boolean): string {
  const lines = pods.map(({ name, controller }) =>
    controller !== undefined
      ? `  ${name}`
      : `  ${name} (it has no controller, so it does not come back)`,
  );
  const first = isDeleted
    ? `The PVC ${claim} is being deleted. Its volume is retained now, and gets a new PVC.`
    : `The claim ${claim} has another volume now, which is kept.`;
  return [`${first} These pods restart:`, ...lines].join("\n");
}

function describeResult(stack: string, result: ReattachResult): Omit<Ending, "before"> {
  const { volume, size, claim, isBound, replaced } = result;
  if (!isBound) {
    const done = `The volume ${volume} is reserved for the next claim ${claim} of ${stack}`;
    const next =
      `Commit that claim unless the tree has it, and run ${ownCommand("up")}. If it asks ` +
      `for more than ${size} or for other access modes, repeat this command then.`;
    const planned = { isClaimChangePlanned: (one: string): boolean => one === claim };
    return { words: { good: `${done}.`, done }, details: [next], planned };
  }
  const done = `The claim ${claim} of ${stack} has the volume ${volume} (${size})`;
  return {
    words: { good: `${done}.`, done },
    details: replaced.length === 0 ? [] : [`Kept as released: ${list(replaced)}`],
    planned: planToAttach([result]),
  };
}
