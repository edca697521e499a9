/** Gives the PVCs of a recovery their data, one namespace after another, as the apps make them. */
import { ProviderError, hasReason } from "../../../../base/errors";
import { PollAgain, endsInTime, poll } from "../../../../base/wait";
import { retryTimedOutApps } from "../../../../clients/flux/retry";
import { getPvc, pvcTitle, splitPvcTitle } from "../../../../clients/kube/volumes";
import { listOwedData } from "../../../../pvcs/clients/owed/records";
import { readOwedPvc } from "../../../../pvcs/clients/owed/savedPvc";
import { describeDataSource } from "../../../../pvcs/contract/owedData";
import type { DataSource } from "../../../../pvcs/contract/owedData";
import type { PlannedData } from "../../../contract/recovery";
import { refuseLosses, settleOwedData } from "../../../../pvcs/commands/settle";
import type { PvcWorkWithHosts } from "../../../../pvcs/commands/work";

/** How long Flux or a StatefulSet may take to make the next PVC. */
const APPLY_MS = 600_000;

const FAILURES_OF_ONE_APP = ["input", "operation", "deadline", "data-loss", "unconfirmed"] as const;
const NOT_MADE = "gets no volume: no app has made that PVC";

export interface SettledNamespaces {
  /** The PVCs that exist, and still lack their data. */
  waiting: string[];
  /** By namespace. All its PVCs wait on. */
  failures: Map<string, ProviderError>;
}

/** Goes on after the time limit: a PVC may have left the tree since its last backup. */
export async function settleNamespaces(
  work: PvcWorkWithHosts,
  planned: readonly PlannedData[],
  print: (line: string) => void,
): Promise<SettledNamespaces> {
  const { call } = work;
  const failures = new Map<string, ProviderError>();
  const served = new Set<string>();
  let lastServed = "";
  const pace = { name: "the PVCs", signal: call.signal, pauseMs: 1000, deadline: 0 };
  const goOn = (): number => (pace.deadline = Math.min(call.deadline, Date.now() + APPLY_MS));
  const settle = async (namespace: string): Promise<void> => {
    try {
      const dialog = { listedPods: [], confirmLosses: refuseLosses };
      for (const { pvc, source } of await settleOwedData(work, namespace, dialog)) {
        const isMade = (await getPvc(work.objects, splitPvcTitle(pvc))) !== undefined;
        print(`${pvc} ${isMade ? describeGivenData(source) : NOT_MADE}.`);
        served.add(namespace);
        lastServed = new Date().toISOString();
        goOn();
      }
    } catch (error) {
      if (!hasReason(error, ...FAILURES_OF_ONE_APP)) throw error;
      failures.set(namespace, error);
    }
  };
  goOn();
  const settled = poll(pace, async ({ count }) => {
    const all = await listOpenPvcs(work, planned);
    const open = all.filter(
      ({ claim, source }) => !failures.has(claim.namespace) && source.kind !== "undecided",
    );
    // The first pass also takes their volumes from the undecided PVCs.
    const due = count === 1 ? all : open.filter(({ isMade }) => isMade);
    for (const namespace of new Set(due.map(({ claim }) => claim.namespace)))
      await settle(namespace);
    if (served.size > 0) await retryTimedOutApps(work.objects, served, lastServed);
    // If the cluster had the PVC and now lacks it, Flux has deleted it.
    const [next] = [...due, ...open.filter(({ seenVolume }) => seenVolume === undefined)];
    if (next === undefined) return undefined;
    const waiting = `waiting until an app has made the PVC ${pvcTitle(next.claim)}`;
    return new PollAgain(new ProviderError("deadline", waiting), () => {
      if (due.length === 0) call.status(waiting);
    });
  });
  await endsInTime(settled);
  const left = (await listOpenPvcs(work, planned)).filter(({ isMade }) => isMade);
  return { waiting: left.map(({ claim }) => pvcTitle(claim)), failures };
}

/** Those that are still owed their data. */
async function listOpenPvcs(
  { objects }: PvcWorkWithHosts,
  planned: readonly PlannedData[],
): Promise<(PlannedData & { isMade: boolean })[]> {
  const open = (await listOwedData(objects)).map(async (record) => {
    const one = planned.find(({ claim }) => pvcTitle(claim) === pvcTitle(record.claim));
    return one ? { ...one, isMade: (await readOwedPvc(objects, record)) !== undefined } : [];
  });
  return (await Promise.all(open)).flat();
}

function describeGivenData(source: DataSource): string {
  if (source.kind === "backup") return "has the data of its backup, and restic has verified it";
  if (source.kind === "empty") return "starts empty";
  if ("node" in source) return `has its volume on ${source.node} again`;
  return `has ${describeDataSource(source)}`;
}
