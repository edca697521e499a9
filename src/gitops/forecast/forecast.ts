/**
 * Predicts what Flux will do with the tree of the checkout, so that a preview can show it and
 * refuse an accidental loss of data: docs/gitops.md#what-flux-does-with-a-commit. Changes nothing.
 *
 * An example: a commit raises the image of the Deployment `web`, and removes the file of its
 * PersistentVolumeClaim `data`.
 * 1. versions.ts builds the tree of the checkout, and that of the commit that Flux runs.
 * 2. deletions.ts finds `data` in the inventory of its Kustomization, but not in the new build. So
 *    Flux will prune it. accidents.ts finds that `web` still mounts it.
 * 3. applications.ts sends `web` to the API server as a dry run, and records the new image.
 * 4. deadEnds.ts looks for references to missing objects, and renames/ for a new PVC that is to
 *    get the data. terminating.ts looks for deleted PVCs that go with the pod of `web`, and
 *    encryptedFiles.ts for files that Flux cannot decrypt.
 * 5. retention.ts tells whether the volume of `data` outlives the PVC.
 * 6. verdict.ts writes the plan, and refuses the commit because of the accident.
 *
 * All steps write to one `FluxDraft`. In this folder, `label` is NAMESPACE/NAME of a Kustomization.
 *
 * Up to 100 changed objects get a dry run, and all that hold data, have `force` or are
 * StatefulSets. Encrypted objects and CRDs get none. The dry run has all rights, so it misses what
 * a `serviceAccountName` may not do. New settings can reach Flux before the commit; what it builds
 * from them and the old commit is not listed.
 */
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { listOwedData } from "../../pvcs/clients";
import type { FluxPlan } from "../../contract/fluxPlan";
import { NO_CLUSTER_YET_NOTE, isFluxDeletion } from "../../contract/fluxPlanText";
import type { PvcRename } from "../../pvcs/contract";
import type { Build } from "../tree/build";
import { textAt } from "../tree/json";
import { isKustomization, kubeKey, labelOf, objectLabel } from "../tree/objects";
import { unlistedManifestHints } from "../unlisted";
import { forecastChanges, forecastRaceChanges, findChangeCandidates } from "./applications";
import type { ChangeCandidate } from "./applications";
import { warnOfBrokenRefs, refWarningsBeforeFlux } from "./deadEnds";
import { forecastPrune, pruneEarly } from "./deletions";
import { FluxDraft } from "./draft";
import { verifyEncryptedFiles } from "./encryptedFiles";
import {
  KUSTOMIZATION,
  PVC_KIND,
  idOf,
  isForOtherCluster,
  isSuspended,
  ownerOf,
} from "./inventory";
import { LiveCluster } from "./live";
import { reviewOpenRenames, forecastRenames, judgeLosses } from "../../pvcs/gitops";
import type { OwedPvcs } from "../../pvcs/gitops";
import { forecastTerminatingPvcs } from "./terminating";
import {
  secretMask,
  secretMaskOfTree,
  buildFluxPlan,
  dataLossRefusal,
  emptyStartRefusal,
  invalidObjectRefusal,
} from "./verdict";
import { buildTreeVersions } from "./versions";
import type { GitDelivery, FluxTreeReading, TreeVersions } from "./versions";

export interface FluxForecast {
  plan: FluxPlan;
  /** What the API server may refuse, and references that lead nowhere. */
  warnings: string[];
  /** The data that Flux would delete by accident, or what it cannot apply, and the remedy. */
  refusal?: string | undefined;
  /**
   * What Flux deletes. `identity` differs for a new object with data that has the same name, and if
   * the fate of its data changes. Absent if there is nothing.
   */
  deletions?: { object: string; identity: string }[];
  /** What the run must do for renamed PVCs. Its names are not masked. Absent: nothing. */
  renames?: PvcRename[];
}

const NO_CLUSTER: KubeRequestSender = {
  request: () => Promise.reject(new ApiFailure(404, "NotFound", "there is no cluster")),
};

/**
 * Runs the steps above, and returns the plan, the warnings and any refusal, without secret values.
 * Without `api`, the cluster does not exist yet. Rejects if the API does not answer.
 */
export async function forecast(
  reading: FluxTreeReading,
  api: KubeRequestSender | undefined,
  delivery: GitDelivery,
): Promise<FluxForecast> {
  const { isPushed } = delivery;
  const live = new LiveCluster(api ?? NO_CLUSTER);
  // With another Flux, there may be nothing to forecast.
  if (delivery.managesFlux) readAhead(live);
  const all = (await live.list(KUSTOMIZATION, "whole")).filter((one) => !isForOtherCluster(one));
  const running = new Map(all.map((one) => [labelOf(one), one]));
  const versions = await buildTreeVersions(reading, live, running, delivery);
  if (versions === undefined) {
    const warnings = running.size === 0 ? await refWarningsBeforeFlux(reading) : [];
    return { ...(await forecastWithoutCommit(reading, api, isPushed)), warnings };
  }
  readAhead(live);
  const draft = new FluxDraft(live, running, versions);
  if (api === undefined) draft.unread.push(NO_CLUSTER_YET_NOTE);
  // First the Kustomizations of the tree, then those outside it that remain after its deletions.
  const candidates: ChangeCandidate[] = [];
  const rest = new Map(versions.interim?.builds);
  for (let next = versions.wanted.builds; next.size > 0; next = takeOutsideTree(draft, rest)) {
    draft.want(next);
    for (const [label, build] of next) {
      await forecastPrune(draft, label, build);
      candidates.push(...(await findChangeCandidates(draft, label, build)));
    }
  }
  // The rest can apply the commit with their old spec, before their parent changes or deletes them.
  const early: ChangeCandidate[] = [];
  for (const [label, build] of rest) {
    await pruneEarly(draft, label, build);
    early.push(...(await findChangeCandidates(draft, label, build)));
  }
  await forecastChanges(draft, candidates, running.size > 0);
  forecastRaceChanges(draft, early);
  await warnOfBrokenRefs(draft, reading);
  await forecastTerminatingPvcs(draft);
  await verifyEncryptedFiles(draft, candidates, reading);
  draft.warnings.push(...hintAtNewManifests(versions));
  const owed = await readOwedPvcs(live, reading);
  const renamed = await forecastRenames(draft, candidates, owed, reading.directory);
  const losses = await judgeLosses(draft, delivery);
  const mask = secretMask(draft);
  const refusal =
    emptyStartRefusal(renamed.refusal, delivery) ??
    dataLossRefusal(draft, delivery) ??
    invalidObjectRefusal(draft, delivery);
  const plan = buildFluxPlan(draft, losses, delivery, mask);
  const changes = plan.kustomizations.flatMap((one) => one.changes).filter(isFluxDeletion);
  const deletions = changes.map(({ object }) => ({ object, identity: "" }));
  for (const { ref, data } of losses) {
    const uid = textAt(await live.get(ref), "metadata", "uid");
    deletions.push({ object: mask(objectLabel(ref)), identity: `${uid} ${data}` });
  }
  return {
    ...withRenames(plan, renamed.renames, mask),
    ...(deletions.length > 0 && { deletions }),
    warnings: draft.warnings.map(mask),
    refusal: refusal && mask(refusal),
  };
}

/** Asks for the lists that the last steps always need. Those steps report a failure. */
function readAhead(live: LiveCluster): void {
  void Promise.allSettled([live.list(PVC_KIND, "metadata"), listOwedData(live.objects)]);
}

/** The forecast if Flux gets nothing new. An earlier run can have left a rename open. */
export async function forecastWithoutCommit(
  reading: FluxTreeReading,
  api: KubeRequestSender | undefined,
  isPushed: boolean,
): Promise<FluxForecast> {
  const plan = { isPushed, losses: [], kustomizations: [], unread: [] };
  const { open } = await readOwedPvcs(new LiveCluster(api ?? NO_CLUSTER), reading);
  return { ...withRenames(plan, open, secretMaskOfTree(reading.tree)), warnings: [] };
}

async function readOwedPvcs(live: LiveCluster, { tree }: FluxTreeReading): Promise<OwedPvcs> {
  const records = await listOwedData(live.objects);
  return { records, open: await reviewOpenRenames(records, tree) };
}

function withRenames(
  plan: FluxPlan,
  renames: readonly PvcRename[],
  mask: (text: string) => string,
): Pick<FluxForecast, "plan" | "renames"> {
  if (renames.length === 0) return { plan };
  const renamed = renames
    .filter(({ step }) => step === "bring")
    .map(({ claim, from }) => ({ claim: mask(claim), from: mask(from) }));
  return { plan: { ...plan, renamed }, renames: [...renames] };
}

/** Hints at unlisted manifests, unless the commit that Flux runs has them too. */
function hintAtNewManifests({ tree, wanted, applied, root }: TreeVersions): string[] {
  if (wanted.files === undefined) return [];
  const old = new Set(
    applied
      .get(root)
      ?.files?.list()
      .map(({ origin }) => origin),
  );
  return unlistedManifestHints(tree, wanted.files, (path) => !old.has(path));
}

/**
 * Removes from `rest`, and returns, the builds of the Kustomizations that the new tree does not
 * lead to, but that stay in the cluster. They apply the commit too, so their changes belong in the
 * plan. People have created them, or their parent is suspended, fails or has left them behind.
 *
 * One call takes the topmost ones and the children that they still build. The caller records what
 * these delete before it asks for more.
 */
function takeOutsideTree(draft: FluxDraft, rest: Map<string, Build>): Map<string, Build> {
  const { running, wanted, deleted, versions } = draft;
  const isOutsideTree = (label: string): boolean =>
    rest.has(label) && !versions.wanted.builds.has(label);
  const staysUnmanaged = (label: string): boolean => {
    const id = idOf(kubeKey(running.get(label) ?? {}));
    return isOutsideTree(label) && running.has(label) && !wanted.has(id) && !deleted.has(id);
  };
  const taken = new Map(
    [...rest].filter(
      ([label]) => staysUnmanaged(label) && !staysUnmanaged(ownerOf(running.get(label))),
    ),
  );
  // The loop also visits what it adds.
  for (const [label, { objects }] of taken) {
    rest.delete(label);
    for (const kustomization of objects.filter(({ object }) => isKustomization(kubeKey(object)))) {
      const child = labelOf(kustomization.object);
      const build = isOutsideTree(child) && !isSuspended(kustomization.object) && rest.get(child);
      if (build) taken.set(child, { ...build, kustomization });
    }
  }
  return taken;
}
