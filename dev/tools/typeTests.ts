/** Mistakes that must not compile. `npm run verify` fails if one does. Nothing runs this file. */
import type { EngineStep } from "../../src/commands/pulumi/events";
import { isResource, viewResource } from "../../src/commands/pulumi/resources";
import type { StackResource } from "../../src/commands/stack/stack";

export const misspelled = (recorded: StackResource, step: EngineStep): unknown[] => [
  // @ts-expect-error -- no resource has this type
  isResource(recorded, "Volumes"),
  // @ts-expect-error -- no resource in a state has this input
  recorded.inputs["hots"],
  // @ts-expect-error -- no resource in a plan has this output
  step.after?.outputs["runing"],
  // @ts-expect-error -- only another resource has this input
  viewResource("Volume", recorded).inputs.runner,
];
