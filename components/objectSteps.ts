/** Finds the steps of the plugin `kubernetes` for the judge. The engine reports none to us. */
import { isDeepStrictEqual } from "node:util";
import { isUserResourceUrn } from "../src/base/urn";
import type { JsonMap } from "../src/contract/json";
import { objectPlaceSchema } from "../src/contract/runJudge";
import type { RunStep } from "../src/contract/runJudge";
import { textAt } from "../src/gitops/tree/json";
import { isResourceDeclared } from "./sdk/declared";
import type { StoredObjects } from "./sdk/lastState";

/** A release of Helm has no UID. */
const identityOf = (outputs: JsonMap): string =>
  textAt(outputs, "metadata", "uid") ||
  `${textAt(outputs, "namespace")}/${textAt(outputs, "name")}`;

/** Without what the cluster writes, which a refresh changes too. */
const contentOf = (outputs: JsonMap): JsonMap => ({ ...outputs, metadata: null, status: null });

/** Only the place of the object leaves the program. */
const toStep = (op: RunStep["op"], urn: string, outputs: JsonMap): RunStep => ({
  op,
  urn,
  inputs: objectPlaceSchema.safeParse(outputs).data ?? {},
});

/** What the run has done to the objects that existed before it. */
export function listObjectSteps(before: StoredObjects, after: StoredObjects): RunStep[] {
  return [...before].flatMap(([urn, old]) => {
    // An alias gives an object another URN.
    const isSame = (one: JsonMap): boolean => identityOf(one) === identityOf(old);
    const now = after.get(urn) ?? [...after.values()].find(isSame);
    if (now === undefined) return [toStep("delete", urn, old)];
    if (!isSame(now)) return [toStep("replace", urn, old)];
    return isDeepStrictEqual(contentOf(old), contentOf(now)) ? [] : [toStep("update", urn, old)];
  });
}

/**
 * The user's objects that the program has not constructed. Those that the plugin constructs, as for
 * a `Chart` of v4, are always among them. Our objects stay when they leave the state.
 */
export const listObjectDeletions = (before: StoredObjects): RunStep[] =>
  [...before]
    .filter(([urn]) => isUserResourceUrn(urn) && !isResourceDeclared(urn))
    .map(([urn, old]) => toStep("delete", urn, old));
