/** Turns the plan of a recovery into what each PVC is owed. Its pods wait for that. Pure. */
import { splitPvcTitle } from "../../../clients/kube/volumes";
import type { DataSource } from "../../../pvcs/contract/owedData";
import type { PlannedData } from "../../contract/recovery";
import { findVolumeOfPvc, isClusterCurrent } from "./pvcFacts";
import type { PvcFacts, PvcFate } from "./pvcFacts";

const isOwed = (pvc: string, { owed }: PvcFacts): boolean => owed.some((one) => one.pvc === pvc);

export const listPlannedData = (fates: readonly PvcFate[], facts: PvcFacts): PlannedData[] =>
  fates.flatMap((fate) => {
    const source = chooseDataSource(fate, facts);
    if (source === undefined) return [];
    const ready = fate.action === "resume" ? fate.owed.ready : undefined;
    const seen = findVolumeOfPvc(fate.pvc, facts);
    return {
      claim: splitPvcTitle(fate.pvc),
      source,
      filled: source.kind === "volume" ? undefined : ready,
      seenVolume: seen?.name,
      ...(seen?.isMountable && { isMountable: true }),
      wasOwed: isOwed(fate.pvc, facts),
    };
  });

/** Undefined if the PVC need not wait. One that waits already always gets a source. */
export function chooseDataSource(fate: PvcFate, facts: PvcFacts): DataSource | undefined {
  switch (fate.action) {
    case "restore":
      return { kind: "backup", snapshot: fate.snapshot.id, ...(fate.node && { node: fate.node }) };
    case "adopt":
      return { kind: "directory", volume: fate.volume, node: fate.node, path: fate.path };
    case "resume":
      return fate.owed.source;
    case "empty":
      return { kind: "empty" };
    case "undecided":
      return mustAwaitChoice(fate.pvc, facts) ? { kind: "undecided" } : undefined;
    case "keep":
    case "unchecked":
    case "new":
    case "deleted": {
      if (!isOwed(fate.pvc, facts)) return undefined;
      const volume = findVolumeOfPvc(fate.pvc, facts)?.name;
      return volume === undefined ? { kind: "empty" } : { kind: "volume", volume };
    }
  }
}

/**
 * A volume whose storage is down holds its pods by itself, and must stay the PVC's for the repair.
 * An app that the loss has not touched runs on.
 */
function mustAwaitChoice(pvc: string, facts: PvcFacts): boolean {
  const volume = findVolumeOfPvc(pvc, facts);
  if (volume === undefined || isOwed(pvc, facts)) return true;
  if (volume.doubt !== undefined) return false;
  const isUntouched = isClusterCurrent(facts) && !facts.recovery?.unheld.includes(pvc);
  return volume.data === "gone" || !isUntouched;
}
