/**
 * The plan that the engine saves (apitype.DeploymentPlanV1 of pulumi/pulumi). The event log has
 * each secret as `[secret]`; the plan has the new values. Nothing else of it is used. Pure.
 */
import { z } from "zod";
import { fromJson } from "../../contract/json";
import type { PulumiLog } from "./events";
import { HiddenSecret, isEngineValueMap } from "./values";
import type { LogValue, EngineValueMap, SecretHidingReader } from "./values";

const values = z.record(z.string(), z.unknown()).default({});
const schema = z.object({
  resourcePlans: z
    .record(
      z.string(),
      z.object({
        goal: z
          .object({ inputDiff: z.object({ adds: values, updates: values }).nullish() })
          .nullish(),
      }),
    )
    .default({}),
});

export type PlannedInputsByUrn = ReadonlyMap<string, EngineValueMap>;

/** Reads the new inputs of each resource. Empty for another text: secrets are then not compared. */
export function parseSavedPlan(text: string, reader: SecretHidingReader): PlannedInputsByUrn {
  return new Map(
    Object.entries(fromJson(schema, text)?.resourcePlans ?? {}).map(([urn, { goal }]) => {
      const { adds = {}, updates = {} } = goal?.inputDiff ?? {};
      return [urn, reader.map({ ...adds, ...updates })];
    }),
  );
}

/** Replaces the masked secrets in the new inputs of each step with the saved plan's values. */
export function withPlannedSecrets(log: PulumiLog, planned: PlannedInputsByUrn): PulumiLog {
  const steps = log.steps.map((step) => {
    const known = planned.get(step.urn);
    if (step.after === undefined || known === undefined) return step;
    const inputs = Object.entries(step.after.inputs).map(
      ([name, value]) => [name, hasSecret(value) ? (known[name] ?? value) : value] as const,
    );
    return { ...step, after: { ...step.after, inputs: Object.fromEntries(inputs) } };
  });
  return { ...log, steps };
}

function hasSecret(value: LogValue): boolean {
  if (value instanceof HiddenSecret) return true;
  if (Array.isArray(value)) return value.some(hasSecret);
  return isEngineValueMap(value) && Object.values(value).some(hasSecret);
}
