/**
 * Warns of a new claim that starts empty although a released volume has data of its name.
 *
 * An example: a commit removes an app with its claim `shop/data`, and a later one brings the app
 * back. Kubernetes gives the new claim a new volume, so the app seems to have lost its data.
 */
import { reattachAdvice } from "../../contract/fluxPlanText";
import { list } from "../../contract/plural";
import { textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { kubeKey, objectLabel } from "../tree/objects";
import type { ChangeCandidate } from "./applications";
import { STATEFUL_SET, isPvcOfReplica } from "./claims";
import type { FluxDraft } from "./draft";
import { PVC_KIND, HELM_RELEASE, PV_KIND, idOf, isKind } from "./inventory";
import type { Ref } from "./inventory";
import { releaseTarget } from "./releases";

const MAKERS = [PVC_KIND, STATEFUL_SET, HELM_RELEASE];

/** Adds a warning for each such claim that one of the changed objects makes. */
export async function warnOfEmptyPvcs(
  draft: FluxDraft,
  changed: readonly ChangeCandidate[],
): Promise<void> {
  const makers = changed.filter(({ ref }) => MAKERS.some((kind) => isKind(ref, kind)));
  if (makers.length === 0) return;
  const listed = await draft.live
    .list(PV_KIND, "whole")
    .catch((error: unknown) => draft.noteUnreadableKind(PV_KIND, error));
  for (const { claim, volumes } of formerClaims(listed ?? [])) {
    const maker = makers.find((one) => makesClaim(one, claim));
    if (maker === undefined || (await draft.live.find(claim, "whole")) !== undefined) continue;
    draft.warnings.push(warningText(maker, claim, volumes));
  }
}

const claimOf = (volume: JsonMap): Ref => ({
  ...PVC_KIND,
  namespace: textAt(volume, "spec", "claimRef", "namespace"),
  name: textAt(volume, "spec", "claimRef", "name"),
});

/** The claims that have left volumes behind, unless a volume is reserved for their successor. */
function formerClaims(all: readonly JsonMap[]): { claim: Ref; volumes: string[] }[] {
  const isReserved = (one: JsonMap): boolean => textAt(one, "spec", "claimRef", "uid") === "";
  const reserved = new Set(all.filter(isReserved).map((one) => idOf(claimOf(one))));
  const found = new Map<string, { claim: Ref; volumes: string[] }>();
  for (const volume of all) {
    const claim = claimOf(volume);
    const hasData =
      textAt(volume, "status", "phase") === "Released" &&
      textAt(volume, "spec", "persistentVolumeReclaimPolicy") === "Retain";
    if (!hasData || reserved.has(idOf(claim))) continue;
    const others = found.get(idOf(claim))?.volumes ?? [];
    found.set(idOf(claim), { claim, volumes: [...others, kubeKey(volume).name] });
  }
  return [...found.values()];
}

/** Charts are not rendered. By convention, their claims have the release's name in their own. */
function makesClaim({ ref, content: { object }, from }: ChangeCandidate, claim: Ref): boolean {
  if (isKind(ref, PVC_KIND)) {
    return idOf(ref) === idOf(claim) && textAt(object, "spec", "volumeName") === "";
  }
  if (isKind(ref, STATEFUL_SET)) {
    return ref.namespace === claim.namespace && isPvcOfReplica(object, claim.name);
  }
  const isNamed = `-${claim.name}-`.includes(`-${ref.name}-`);
  return from === undefined && isNamed && releaseTarget(object).targetNamespace === claim.namespace;
}

function warningText({ ref }: ChangeCandidate, claim: Ref, volumes: readonly string[]): string {
  const starts = isKind(ref, HELM_RELEASE) ? `of ${objectLabel(ref)} may start` : "starts";
  const isOnly = volumes.length === 1;
  const name = isOnly ? `${claim.namespace}/${claim.name}` : "VOLUME";
  return (
    `${objectLabel(claim)} ${starts} empty. The data of an earlier PVC of this name is in the ` +
    `released ${isOnly ? "volume" : "volumes"} ${list(volumes)}\n` +
    `  To use it, first run: ${reattachAdvice(name)}`
  );
}
