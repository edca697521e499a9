/** `FluxWatch`: reports a Flux that the user has installed, as `FluxHandOver` does for ours. */
import { ignoreUnreachable } from "../../../base/errors";
import { downFluxControllers } from "../../../clients/flux/health";
import { listFluxDeployments, readFlux, gitRepositoryForPath } from "../../../clients/flux/view";
import { getPvc, splitPvcTitle } from "../../../clients/kube/volumes";
import { withRemedyBelow } from "../../../contract/faults";
import { DOCS } from "../../../contract/manual";
import type { PvcRename } from "../../../pvcs/contract";
import { declaration } from "../../../contract/resources/fluxWatch";
import type { Inputs, State } from "../../../contract/resources/fluxWatch";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { beginRenames, completeRenames, settledRenames } from "../../../pvcs/provider";
import { fluxKubeApi, reportFlux, warnOfTroubles } from "./report";
import { withFluxApiErrors } from "./sync";

async function report(context: Context, { tree, path, isPushed }: Inputs): Promise<void> {
  const api = fluxKubeApi(context);
  const [view, controllers] = await Promise.all([readFlux(api), listFluxDeployments(api)]);
  const all = [...view.values()].filter(({ kind }) => kind === "Kustomization");
  if (all.length === 0) {
    const what = "Nothing applies the GitOps tree: the cluster has no Kustomization of Flux";
    const remedy = `Install Flux: ${DOCS}/gitops.md#flux-with-another-git-server`;
    context.log.warning(context.urn, withRemedyBelow(what, remedy));
  }
  await warnOfTroubles(context, downFluxControllers(view, controllers));
  const source = gitRepositoryForPath(view, path) ?? "";
  await reportFlux(context, view, { tree: source === "" ? undefined : tree, source, isPushed });
}

/** With another Git server, one `up` comes before the merge, and one after it. */
const isMerged = (renames: readonly PvcRename[]): boolean => renames.every(({ isOpen }) => isOpen);

/** Before the merge, the main branch lacks a rename too. Only an existing PVC shows a revert. */
async function withoutUnmerged(context: Context, all: readonly PvcRename[]): Promise<PvcRename[]> {
  const unmerged: string[] = [];
  for (const { claim, volume } of all.filter(({ step }) => step === "drop")) {
    const made = await withFluxApiErrors(context, () =>
      getPvc(fluxKubeApi(context), splitPvcTitle(claim)),
    );
    if (made === undefined) unmerged.push(volume);
  }
  return all.filter(({ volume }) => !unmerged.includes(volume));
}

export const fluxWatchResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 180,
  immutable: {},
  incidental: ["tree", "path", "isPushed"],
  settled: settledRenames,
  mirrored: [],
  id: ({ cluster }) => cluster,
  drift: () => [],
  predict: () => ({}),
  explain: (_context, { inputs: { renames } }) => {
    if (renames === undefined) {
      return "changes nothing in the cluster: it lets previews and status report on Flux";
    }
    return isMerged(renames)
      ? "waits until Flux has the commit, and gives the renamed PVCs their volumes"
      : "holds the renamed PVCs. Run this up before the merge, and another one after it";
  },

  async observe(context, wanted, recorded) {
    if (recorded === undefined || isApiStopped(context)) return recorded;
    // K0sCluster reports an API that does not answer.
    await withFluxApiErrors(context, () => report(context, wanted)).catch(ignoreUnreachable);
    return recorded;
  },

  async converge(context, inputs) {
    const renames = inputs.renames && (await withoutUnmerged(context, inputs.renames));
    await beginRenames(context, renames);
    if (renames !== undefined && isMerged(renames)) await completeRenames(context, renames);
    return {};
  },

  remove: () => Promise.resolve(),
};
