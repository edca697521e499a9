/**
 * Prints the plan in one block at the end of a plain `pulumi preview`. Our own commands print it
 * from the same notices, so their runs get no block.
 */
import { errorText } from "../src/contract/errors";
import type { FluxPlan } from "../src/contract/fluxPlan";
import { fluxDataLossLines } from "../src/contract/fluxPlanText";
import { NOTICES_FILE_ENV } from "../src/contract/notices";
import { READ_PLAN_TOKEN, providerPlanSchema } from "../src/contract/readPlan";
import type { ProviderPlan } from "../src/contract/readPlan";
import { textAt } from "../src/gitops/tree/json";
import { buildPlanBlock } from "./planBlock";
import { askEngine, unwrapPulumiSecrets } from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { awaitRegistrations } from "./sdk/registration";
import { expectedResources } from "./sdk/unfinished";

const fluxPlans: FluxPlan[] = [];

const isOwnCommand = (): boolean => (process.env[NOTICES_FILE_ENV] ?? "") !== "";

/**
 * Call it before the resource that gives the commit to Flux is registered. An update names the
 * losses at once: it may have had no preview, and may fail after the push.
 */
export async function addFluxPlan(parent: pulumi.Resource, plan: FluxPlan): Promise<void> {
  fluxPlans.push(plan);
  const losses = fluxDataLossLines(plan);
  if (pulumi.isDryRun() || isOwnCommand() || losses.length === 0) return;
  await pulumi.log.warn(losses.join("\n"), parent);
}

/** Call it when the site has constructed all its resources. */
export function printPlanAtEnd(site: pulumi.Resource, provider: pulumi.ProviderResource): void {
  if (!pulumi.isDryRun() || isOwnCommand()) return;
  void awaitRegistrations(expectedResources())
    .then(() => printPlan(site, provider))
    .catch((error: unknown) => pulumi.log.warn(`the plan is not shown: ${errorText(error)}`));
}

async function printPlan(site: pulumi.Resource, provider: pulumi.ProviderResource): Promise<void> {
  const flux = fluxPlans.splice(0);
  const { losses, effects } = buildPlanBlock(await readProviderPlan(provider), flux);
  const lines = [...losses, ...effects];
  if (lines.length === 0) return;
  await (losses.length > 0 ? pulumi.log.warn : pulumi.log.info)(lines.join("\n"), site);
}

/** A provider whose configuration is not known yet gives no answer, and has planned nothing. */
async function readProviderPlan(resource: pulumi.ProviderResource): Promise<ProviderPlan> {
  const provider = (await pulumi.ProviderResource.register(resource)) ?? "";
  const result = await askEngine(READ_PLAN_TOKEN, {}, { provider });
  const answer = textAt(unwrapPulumiSecrets(result?.toJavaScript()), "answer");
  if (answer === "") return { notices: "", targeted: [] };
  return providerPlanSchema.parse(JSON.parse(answer));
}
