/** What a preview says about the objects of a seed or of Flux: missing, failing or refused ones. */
import { ProviderError } from "../../../base/errors";
import type { Refusal } from "../../../clients/helm/dryRun";
import { refusalRemedy } from "../../../clients/helm/failures";
import type { Damage, Findings } from "../../../clients/helm/inventory";
import { isClaim, objectName } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { reasonsFor } from "../../../clients/readiness/gate";
import type { Unmet } from "../../../clients/readiness/gate";
import { unmetBy } from "../../../clients/readiness/workloads";
import { atMost, shortList } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";

const MOST = 10;
/** Rook may have deleted their data with them. */
const WITH_POOLS = ["CephCluster", "CephBlockPool", "CephFilesystem", "CephObjectStore"];

const namesOf = (objects: readonly Manifest[]): string => shortList(MOST, objects.map(objectName));

const are = (objects: readonly Manifest[], what: string): string[] =>
  objects.length === 0 ? [] : [`${namesOf(objects)} ${objects.length > 1 ? "are" : "is"} ${what}`];

export function warn({ log, urn }: Context, ...lines: string[]): void {
  log.warning(urn, lines.join("\n  "));
}

/** The explanation of an update that only restores objects. */
export const restoringText = ({ missing, stopped }: Damage): string =>
  `restores ${namesOf([...missing, ...stopped])}`;

/** Warns of objects that are missing, stopped or being deleted. `remedy`: for the first two. */
export function warnOfFindings(
  context: Context,
  name: string,
  { missing, stopped, ending, unserved, unread }: Findings,
  remedy: readonly string[],
): void {
  const say = (faults: string[], ...lines: string[]): void => {
    if (faults.length > 0) warn(context, `${name}: ${faults.join("; ")}`, ...lines);
  };
  const ofClaims = (objects: readonly Manifest[], text: string): string[] =>
    objects.filter(isClaim).map((one) => `${objectName(one)} ${text}`);
  say(
    [...are(missing, "missing"), ...are(stopped, "scaled to 0")],
    ...remedy,
    ...ofClaims(missing, "comes back empty. If its volume was retained, bind a claim to it first."),
    ...missing
      .filter(({ kind }) => WITH_POOLS.includes(kind))
      .map((one) => `${objectName(one)} may come back without its data.`),
  );
  say(
    are(ending, "being deleted"),
    ...ofClaims(
      ending,
      "goes with its data when its pod ends. Copy the data, then delete the pod.",
    ),
    "An object can be restored only when it is gone. kubectl describe shows its finalizers.",
  );
  say(
    are(unserved, "of a kind or an API version that the cluster no longer has"),
    "Install the CRDs again, or disable these objects.",
  );
  say(
    unread === undefined ? [] : [`not all objects were checked: ${unread}`],
    "If this repeats, check the webhook or the API service of that kind.",
  );
}

/** The workloads that are not ready, each with the reason. `down`: as in `unmetBy`. */
export function unreadyOf(workloads: readonly KubeObject[], down = 0): Unmet[] {
  return workloads.flatMap((object) => {
    const unmet = unmetBy(object, down);
    const name = objectName({ ...object.metadata, kind: object.kind });
    return unmet === undefined ? [] : [{ ...unmet, why: `${name}: ${unmet.why}` }];
  });
}

/** Warns of unready workloads, with the causes from pods, claims and events. Does not wait. */
export async function warnOfUnready(
  context: Context,
  name: string,
  unready: readonly Unmet[],
  remedy: string,
): Promise<void> {
  if (unready.length === 0) return;
  const about = unready.flatMap((one) => one.about);
  const reasons = await reasonsFor(context, context.pool.releases().cluster, about);
  const title = `${name} is not ready: ${unready.map(({ why }) => why).join("; ")}`;
  warn(context, title, ...atMost(MOST, reasons), remedy);
}

/** Throws for the certain refusals, and warns of the others. */
export function reportRefusals(context: Context, name: string, all: readonly Refusal[]): void {
  const errorOf = (verb: string, refusals: readonly Refusal[]): ProviderError => {
    const texts = refusals.map(({ text }) => text);
    const remedies = new Set(refusals.map(({ cause }) => refusalRemedy(cause)));
    const what = `${name}: Kubernetes ${verb} refuse ${atMost(MOST, texts).join("\n  ")}`;
    return new ProviderError("input", what, [...remedies].join("\n  "));
  };
  const certain = all.filter(({ isCertain }) => isCertain);
  const others = all.filter(({ isCertain }) => !isCertain);
  if (others.length > 0) warn(context, errorOf("may", others).message);
  if (certain.length > 0) throw errorOf("would", certain);
}
