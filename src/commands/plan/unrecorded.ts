/**
 * Finds what an `up` would write to the state although its plan shows no change.
 *
 * For example, a new commit of the site's repository changes no resource, but a component records
 * it as an output. So this compares each resource of the saved plan with its entry in the state.
 * What it cannot read or compare counts as a difference. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { isUserResourceUrn, parseUrn } from "../../base/urn";
import { COMPONENT_PREFIX } from "../../contract/components";
import { fromJson, isJsonMap } from "../../contract/json";
import type { State as VmState } from "../../contract/resources/microVm";
import { isResource } from "../pulumi/resources";
import { isHelperProviderUrn } from "../pulumi/urn";

const values = z
  .record(z.string(), z.unknown())
  .nullish()
  .transform((map) => map ?? {});
const names = z
  .array(z.string())
  .nullish()
  .transform((list) => new Set(list));

/** The options that both the plan and the state have. */
const OPTIONS = {
  parent: z.string().default(""),
  provider: z.string().default(""),
  protect: z.boolean().default(false),
  dependencies: names,
  propertyDependencies: z
    .record(z.string(), names)
    .nullish()
    .transform((map) => new Map(Object.entries(map ?? {}).filter(([, urns]) => urns.size > 0))),
  additionalSecretOutputs: names,
  ignoreChanges: names,
  customTimeouts: values,
};
const OPTION_NAMES = z.object(OPTIONS).keyof().options;

const plannedSchema = z.object({
  goal: z.object({ ...OPTIONS, inputDiff: values }).nullish(),
  steps: names,
  state: values,
});
const planSchema = z.object({ resourcePlans: z.record(z.string(), plannedSchema) });

const recordedSchema = z.object({
  ...OPTIONS,
  urn: z.string(),
  outputs: values,
  initErrors: names,
});
const exportSchema = z.object({
  deployment: z.object({
    resources: z.array(recordedSchema),
    pending_operations: z.array(z.object({ type: z.string() })).nullish(),
  }),
});

/** Names the differences. Both texts must have their secrets in plain text. */
export function listUnrecorded(savedPlan: string, exportedState: string): string[] {
  const plans = fromJson(planSchema, savedPlan)?.resourcePlans;
  const state = fromJson(exportSchema, exportedState)?.deployment;
  if (plans === undefined || state === undefined) return ["an unknown format"];
  // An interrupted creation stays in this list, also after a later `up`.
  if (state.pending_operations?.some(({ type }) => type !== "creating")) {
    return ["a pending operation"];
  }
  const recorded = new Map(state.resources.map((one) => [one.urn, one]));
  return [...new Set([...recorded.keys(), ...Object.keys(plans)])]
    .filter((urn) => !isHelperProviderUrn(urn))
    .flatMap((urn) => {
      const difference = findDifference(plans[urn], recorded.get(urn));
      return difference === undefined ? [] : `${difference} of ${urn}`;
    });
}

function findDifference(
  planned: z.infer<typeof plannedSchema> | undefined,
  recorded: z.infer<typeof recordedSchema> | undefined,
): string | undefined {
  if (!planned?.goal || recorded === undefined) return "entry";
  const { goal, steps, state } = planned;
  const { urn, outputs, initErrors } = recorded;
  // The plan lacks options that only a user's program sets, such as `deletedWith` and hooks.
  if (isUserResourceUrn(urn)) return "unknown options";
  if ([...steps].some((step) => step !== "same")) return "steps";
  if (initErrors.size > 0) return "errors";
  if (Object.keys(goal.inputDiff).length > 0) return "inputs";
  if (!isDeepStrictEqual(lastingOutputs(urn, state), lastingOutputs(urn, outputs)))
    return "outputs";
  return OPTION_NAMES.find((name) => !isDeepStrictEqual(goal[name], recorded[name]));
}

/**
 * A `K0sNode` restarts its VM after the engine has recorded the `MicroVm`, which then keeps these
 * old values. They need no run: the `K0sNode` has recorded the change, and each refresh reads them.
 */
const OUTDATED_BY_RESTART = {
  runner: null,
  toplevel: null,
  restart: null,
  booted: null,
  bootedHardware: null,
  system: null,
  stale: null,
  taps: null,
} satisfies Partial<Record<keyof VmState, null>>;

/** Leaves out the outputs that are not worth a run. */
function lastingOutputs(urn: string, outputs: Record<string, unknown>): Record<string, unknown> {
  const { type } = parseUrn(urn);
  const { member, output } = outputs;
  if (isResource({ urn }, "MicroVm") && member) return { ...outputs, ...OUTDATED_BY_RESTART };
  // The component only repeats these values of its VM.
  if (type === `${COMPONENT_PREFIX}MicroVm` && isJsonMap(output)) {
    return { ...outputs, output: { ...output, ...OUTDATED_BY_RESTART } };
  }
  return type.startsWith("kubernetes:") ? withoutReconciled(outputs) : outputs;
}

/** Each push sets this annotation to its time, after the engine has recorded the object. */
const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";

/** Leaves out what changes in an object of the cluster each time that it is reconciled. */
function withoutReconciled(outputs: Record<string, unknown>): Record<string, unknown> {
  const { metadata } = outputs;
  if (!isJsonMap(metadata)) return outputs;
  const annotations = { ...values.safeParse(metadata["annotations"]).data, [REQUESTED_AT]: null };
  return {
    ...outputs,
    status: null,
    metadata: { ...metadata, annotations, resourceVersion: null, managedFields: null },
  };
}
