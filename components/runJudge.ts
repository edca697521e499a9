/**
 * Makes a plain `pulumi up` fail if it has made the site worse: provider/protocol/runJudge.ts. Our
 * commands ask the same judge themselves, after their run.
 */
import { parseUrn } from "../src/base/urn";
import { importMarkedText } from "../src/contract/commands";
import type { FluxPlan } from "../src/contract/fluxPlan";
import { NOTICES_FILE_ENV } from "../src/contract/notices";
import { JUDGE_RUN_TOKEN, judgeResponseSchema } from "../src/contract/runJudge";
import type { JudgeRequest, JudgeResponse } from "../src/contract/runJudge";
import { stopsApi } from "../src/contract/stoppedCluster";
import { textAt } from "../src/gitops/tree/json";
import type { SiteModel } from "../src/site/model";
import { askProvider } from "./gitops/clusterAccess";
import { listObjectDeletions, listObjectSteps } from "./objectSteps";
import { noteFurtherResources } from "./sdk/declared";
import {
  lastOutputsOfType,
  lastStoredObjects,
  readStoredObjects,
  stateUrns,
} from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { errorWithoutStack, knownOutput } from "./sdk/registration";

const CLUSTER = "microvm:index:K0sCluster";

const isPlainUp = (): boolean => !pulumi.isDryRun() && (process.env[NOTICES_FILE_ENV] ?? "") === "";

const ask = (provider: pulumi.ProviderResource, request: JudgeRequest): Promise<string> =>
  askProvider(provider, JUDGE_RUN_TOKEN, request);

/** Has the run judged at the end of the program. No resource may change before this resolves. */
export async function judgeRunAtEnd(
  site: pulumi.Resource,
  provider: pulumi.ProviderResource,
  { cluster, vms }: SiteModel,
): Promise<void> {
  if (cluster === undefined || stopsApi(vms) || !isPlainUp()) return;
  noteFurtherResources();
  const urns = await stateUrns();
  const isFounded = urns?.some((one) => parseUrn(one).type === CLUSTER) ?? true;
  // In a program with several sites, the records cannot be told apart.
  const [recorded, other] = await lastOutputsOfType(CLUSTER);
  const caFingerprint = (other === undefined && textAt(recorded, "caFingerprint")) || undefined;
  const urn = (await knownOutput(site.urn)) ?? "";
  // Mocks of Pulumi do not answer.
  if ((await ask(provider, { step: "begin", urn, isFounded, caFingerprint })) === "") return;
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
  const answerTo = async (request: JudgeRequest): Promise<JudgeResponse> =>
    judgeResponseSchema.parse(JSON.parse(await ask(provider, request)));
  const before = (await lastStoredObjects()) ?? new Map<string, never>();
  // A run without changes does not load the state again.
  const mustCompare =
    before.size > 0 && (await answerTo({ step: "progress" })).hasBaseline === true;
  const after = mustCompare ? await readStoredObjects() : undefined;
  const done = listObjectSteps(before, after ?? before);
  const { failure } = await answerTo({ step: "end", done, deletions: listObjectDeletions(before) });
  if (failure !== undefined) throw errorWithoutStack(importMarkedText(failure));
}
