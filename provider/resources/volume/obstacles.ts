/** The refusals of volume-apply.sh that a preview finds with a read of its own. */
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isStopped } from "../../../clients/host/facts/vmFacts";
import type { Change, Context } from "../../lifecycle/resource";
import { fileSystemOf } from "../shared/fileSystems";
import { refuseObstacles } from "../shared/obstacles";
import type { Question } from "../shared/obstacles";
import { isErased } from "./refusals";
import { keyOf, parseContent, placeOf } from "./state";
import type { Inputs, State } from "./state";

export async function foreseeVolume(
  context: Context,
  { isNew, inputs: wanted, observed }: Change<Inputs, State>,
): Promise<void> {
  const facts = await context.pool.get(wanted.host).read(context);
  const { vm, image } = placeOf(facts, wanted, context);
  const what = `volume ${keyOf(wanted)}`;
  if (observed === undefined || observed.sizeMiB === 0) {
    // A volume of the state takes its image back if only the record was lost.
    const kind = isNew || observed?.status === "creating" ? "new-image" : "image";
    return refuseObstacles(context, wanted.host, what, [`${kind}:${image}`]);
  }
  const grows = observed.sizeMiB < wanted.sizeMiB;
  const isLabelled = parseContent(observed.content).kind === "no label";
  const changes = grows || isLabelled || (await isErased(context, wanted, facts));
  const isOffline = isStopped(facts.vms.get(vm));
  const isExt4 = wanted.fsType === "ext4";
  const questions: Question[] = [`image:${image}`];
  if (isExt4 && isOffline) questions.push(`file-system:${image}`);
  if (changes) questions.push(`hold:${vm}`);
  if (changes && isOffline) questions.push(`unused:${image}`);
  await refuseObstacles(context, wanted.host, what, questions);
  if (grows && isExt4 && isOffline) refuseWithoutRoom(facts, wanted, observed);
}

/** resize2fs needs room for its tables. The formula is that of `require_room` in the script. */
function refuseWithoutRoom({ fileSystems }: HostFacts, wanted: Inputs, observed: State): void {
  const neededKiB = Math.floor((wanted.sizeMiB - observed.sizeMiB) * 64) + 4096;
  const freeKiB = fileSystemOf(fileSystems, wanted.image)?.freeKiB;
  if (freeKiB === undefined || freeKiB >= neededKiB) return;
  throw new ProviderError(
    "operation",
    `${wanted.host}: volume ${keyOf(wanted)} cannot grow: it may need ${neededKiB} KiB, ` +
      `${freeKiB} KiB are free`,
    "Free some space on the host, then run up again.",
  );
}
