/**
 * Makes a plain `pulumi up` fail if it has made the site worse: provider/protocol/runJudge.ts. Our
 * commands ask the same judge themselves, after their run.
 */
import { isUserResourceUrn, parseUrn } from "../src/base/urn";
import { importMarkedText } from "../src/contract/commands";
import type { FluxPlan } from "../src/contract/fluxPlan";
import { NOTICES_FILE_ENV } from "../src/contract/notices";
import { JUDGE_RUN_TOKEN, judgeResponseSchema } from "../src/contract/runJudge";
import type { JudgeRequest } from "../src/contract/runJudge";
import { stopsApi } from "../src/contract/stoppedCluster";
import { textAt } from "../src/gitops/tree/json";
import type { SiteModel } from "../src/site/model";
import { askProvider } from "./gitops/clusterAccess";
import { lastOutputsOfType, stateUrns } from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { errorWithoutStack, knownOutput } from "./sdk/registration";

const CLUSTER = "microvm:index:K0sCluster";

const isPlainUp = (): boolean => !pulumi.isDryRun() && (process.env[NOTICES_FILE_ENV] ?? "") === "";

const isOwnObject = (urn: string): boolean =>
  parseUrn(urn).type.startsWith("kubernetes:") && isUserResourceUrn(urn);

const ask = (provider: pulumi.ProviderResource, request: JudgeRequest): Promise<string> =>
  askProvider(provider, JUDGE_RUN_TOKEN, request);

/** Has the run judged at the end of the program. No resource may change before this resolves. */
export async function judgeRunAtEnd(
  site: pulumi.Resource,
  provider: pulumi.ProviderResource,
  { cluster, vms }: SiteModel,
): Promise<void> {
  if (cluster === undefined || stopsApi(vms) || !isPlainUp()) return;
  const urns = await stateUrns();
  const hasOwnObjects = (urns ?? []).some(isOwnObject);
  const isFounded = urns?.some((one) => parseUrn(one).type === CLUSTER) ?? true;
  // In a program with several sites, the records cannot be told apart.
  const [recorded, other] = await lastOutputsOfType(CLUSTER);
  const caFingerprint = (other === undefined && textAt(recorded, "caFingerprint")) || undefined;
  const urn = (await knownOutput(site.urn)) ?? "";
  // Mocks of Pulumi do not answer.
  if ((await ask(provider, { step: "begin", urn, isFounded, hasOwnObjects, caFingerprint })) === "")
    return;
  // Only now does the program have all its resources. The SDK waits for the work of such a handler.
  process.once("beforeExit", (code) => {
    if (code === 0) void failIfWorse(provider);
  });
}

/** Call it before Flux gets anything new, which can also come from the plugin `kubernetes`. */
export async function announceFluxPlan(parent: pulumi.Resource, plan: FluxPlan): Promise<void> {
  const provider = parent.getProvider(JUDGE_RUN_TOKEN);
  if (provider !== undefined && isPlainUp()) await ask(provider, { step: "flux", plan });
}

/** The SDK reports the rejection, and ends the program with it. */
async function failIfWorse(provider: pulumi.ProviderResource): Promise<void> {
  const { failure } = judgeResponseSchema.parse(JSON.parse(await ask(provider, { step: "end" })));
  if (failure !== undefined) throw errorWithoutStack(importMarkedText(failure));
}
