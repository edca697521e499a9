/** The findings about objects that are stuck in their deletion. Pure. */
import { knownRows } from "../../../base/reading";
import type { TerminatingPvc, TerminatingObject } from "../../../clients/apps/terminating";
import { keepDeletedPvcRemedy } from "../../../pvcs/contract";
import { DOCS } from "../../../contract/manual";
import { capList, plural, shortList } from "../../../contract/plural";
import { MAX_FINDING_NAMES, asFault, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

export function findDeletedPvcs({ apps }: ObservedStack): StackFinding[] {
  return knownRows(apps?.terminatingPvcs).map(judgePvc);
}

function judgePvc({
  claim: title,
  maskedClaim: pvc = title,
  hasVolume,
  pods,
}: TerminatingPvc): StackFinding {
  const [namespace = "", name = ""] = pvc.split("/");
  const what = [`The PVC ${pvc} is deleted, and stays Terminating.`];
  const remedy = hasVolume ? [keepDeletedPvcRemedy(pvc)] : [];
  if (hasVolume && pods.length > 0) {
    what.push(`It loses its volume when its pods end: ${shortList(MAX_FINDING_NAMES, pods)}`);
  }
  remedy.push("To see what holds it:", `kubectl -n ${namespace} describe pvc ${name}`);
  return asFault("data", `PVC ${pvc}`, what.join("\n"), ...remedy);
}

/** One finding for each namespace that stays, and one for each other kind. */
export function findStuckDeletions({ apps }: ObservedStack): StackFinding[] {
  const byKind = (apps?.terminating ?? []).map((one) => knownRows(one));
  const namespaces = byKind.flat().filter(({ kind }) => kind === "Namespace");
  const isNamedAlready = ({ kind, namespace }: TerminatingObject): boolean =>
    kind === "Namespace" || namespaces.some(({ name }) => name === namespace);
  return [
    ...namespaces.map(judgeNamespace),
    ...byKind.flatMap((all) => judgeKind(all.filter((one) => !isNamedAlready(one))) ?? []),
  ];
}

const GUIDE = `${DOCS}/troubleshooting.md#an-object-that-stays-terminating`;

function judgeNamespace({ name, cause }: TerminatingObject): StackFinding {
  return asWarning(
    "health",
    `namespace ${name}`,
    `The namespace ${name} is deleted, and stays Terminating.\n${cause}`.trimEnd(),
    `To see what it waits for: kubectl describe namespace ${name}`,
    `Bring the controller of that finalizer back, or remove the finalizer: ${GUIDE}`,
  );
}

function judgeKind(stuck: readonly TerminatingObject[]): StackFinding | undefined {
  const [first] = stuck;
  if (first === undefined) return undefined;
  const { kind, namespace, name } = first;
  const object = stuck.length === 1 ? `${kind} ${objectName(first)}` : plural(stuck.length, kind);
  const lines = stuck.map((one) => [objectName(one), one.cause].filter(Boolean).join(": "));
  const place = namespace === "" ? "" : `-n ${namespace} `;
  return asWarning(
    "health",
    object,
    [`The deletion of ${plural(stuck.length, kind)} does not end:`]
      .concat(capList(MAX_FINDING_NAMES, lines))
      .join("\n"),
    `For the cause: kubectl ${place}describe ${kind.toLowerCase()} ${name}`,
    `See ${GUIDE}`,
  );
}

const objectName = ({ namespace, name }: TerminatingObject): string =>
  namespace === "" ? name : `${namespace}/${name}`;
