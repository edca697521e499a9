/**
 * Ends the program before any change if a checkout that is behind would remove something. The
 * engine deletes nothing after a failed program. Git and the cluster are asked only if the run
 * removes something.
 */
import { resolve } from "node:path";
import { parseUrn } from "../src/base/urn";
import { findNewerFluxCommit } from "../src/clients/flux/followed";
import { findNewerCommit, readCheckoutHead, staleCheckoutRefusal } from "../src/clients/git/behind";
import type { CheckoutHead, NewerCommit, SitePaths } from "../src/clients/git/behind";
import { KubeRestClient } from "../src/clients/kube/objectClient";
import { withRemedyBelow } from "../src/contract/faults";
import { stopsApi } from "../src/contract/stoppedCluster";
import { mapAt, textAt } from "../src/gitops/tree/json";
import { isKustomization, isSame, kubeKey } from "../src/gitops/tree/objects";
import { CLUSTER_SECRETS, SETTINGS_MAP } from "../src/gitops/tree/pulumiObjects";
import type { SiteModel } from "../src/site/model";
import { siteTraits } from "../src/site/traits";
import { kubeApiViaProvider } from "./gitops/clusterAccess";
import type { SiteGitOps } from "./gitops/gitOps";
import { loadedSiteFile } from "./project/project";
import { isResourceDeclared } from "./sdk/declared";
import { lastOutputsOfOwnObjects, lastStateResources, stateUrns } from "./sdk/lastState";
import type * as pulumi from "./sdk/pulumi";
import { knownOutput, errorWithoutStack } from "./sdk/registration";

/** The resources whose deletion is a removal. The others only go with one of these. */
const NOUNS: Readonly<Record<string, string>> = {
  "microvm:index:Hypervisor": "hypervisor",
  "microvm:index:NixosSystem": "system of",
  "microvm:index:MicroVm": "VM",
  "microvm:index:Volume": "volume",
  "microvm:index:K0sCluster": "k0s",
  "microvm:index:K0sNode": "member",
  "microvm:index:Seed": "add-on",
  "microvm:index:GitSeed": "repository of",
  "microvm:index:FluxControllers": "controllers of",
  "microvm:index:LoadBalancer": "addresses of",
  "microvm:index:VolumeRetention": "retention of",
  "microvm:index:Backups": "backups of",
};

/** The provider has its own time limit for each request. */
const NO_LIMITS = { deadline: Infinity, signal: new AbortController().signal };

/**
 * The check of one Site. Create it in the constructor of the Site: it looks at the resources of the
 * program after that has returned.
 */
export class StaleCheckoutGuard {
  /** Rejects if the state or the upstream branch shows that the checkout is behind. */
  readonly locally: Promise<void>;
  private readonly paths: SitePaths;
  /** The removals that only the cluster can still object to. */
  private readonly undecided: Promise<string[]>;

  constructor(
    private readonly model: SiteModel,
    private readonly gitOps: SiteGitOps | undefined,
  ) {
    const file = loadedSiteFile(model);
    this.paths = { siteFile: file && resolve(file), tree: model.gitOps?.tree?.directory };
    this.undecided = this.compareLocally();
    this.locally = this.undecided.then(() => undefined);
  }

  /** Like `locally`, and also asks Flux. Resolves with what the Site records for later runs. */
  async fully(provider: pulumi.ProviderResource): Promise<CheckoutHead | undefined> {
    const { siteFile } = this.paths;
    const [removed, checkout] = await Promise.all([
      this.undecided,
      siteFile === undefined ? undefined : readCheckoutHead(siteFile),
    ]);
    const tree = this.model.gitOps?.tree;
    if (removed.length > 0 && tree !== undefined && !stopsApi(this.model.vms)) {
      const api = new KubeRestClient(kubeApiViaProvider(provider), NO_LIMITS);
      const newer = await findNewerFluxCommit(api, tree);
      if (newer !== undefined) refuse(newer, removed);
    }
    return checkout;
  }

  private async compareLocally(): Promise<string[]> {
    if (!siteTraits(this.model).followsBranch) return [];
    if (this.paths.siteFile === undefined && this.paths.tree === undefined) return [];
    const removed = await findRemovals(this.gitOps);
    if (removed.length === 0) return [];
    const newer = await findNewerCommit(this.paths, await lastStateResources().catch(() => []));
    if (newer === undefined) return removed;
    refuse(newer, removed);
    return [];
  }
}

/** Throws unless the user has allowed the rollback. */
function refuse(newer: NewerCommit, removed: readonly string[]): void {
  const refusal = staleCheckoutRefusal(newer, removed);
  if (refusal !== undefined) throw errorWithoutStack(withRemedyBelow(refusal.what, refusal.remedy));
}

/** What the state has and the program lacks, such as `VM web`. */
async function findRemovals(gitOps: SiteGitOps | undefined): Promise<string[]> {
  const urns = await stateUrns();
  if (urns === undefined) return ["resources of the state, which cannot be read"];
  const resources = urns.flatMap((urn) => {
    const { type, name } = parseUrn(urn);
    const noun = NOUNS[type];
    return noun === undefined || isResourceDeclared(urn) ? [] : [`${noun} ${name}`];
  });
  return [...resources.sort(), ...(await findRemovalsFromFlux(gitOps))];
}

/**
 * No commit is ever taken back from the Git server. But Flux also loses objects, or parts of them,
 * with a variable or with the path of its root Kustomization.
 */
async function findRemovalsFromFlux(gitOps: SiteGitOps | undefined): Promise<string[]> {
  if (gitOps?.tree === undefined) return [];
  const { settings, secrets, tree } = gitOps;
  const secretValues = secrets.clusterSecrets && (await knownOutput(secrets.clusterSecrets));
  return (await lastOutputsOfOwnObjects()).flatMap((object) => {
    const key = kubeKey(object);
    const missingIn = (wanted: object = {}): string[] =>
      Object.keys(mapAt(object, "data")).filter((name) => !Object.hasOwn(wanted, name));
    if (isSame(key, kubeKey(SETTINGS_MAP)))
      return missingIn(settings).map((name) => `setting ${name}`);
    if (isSame(key, kubeKey(CLUSTER_SECRETS))) {
      return missingIn(secretValues).length === 0 ? [] : ["entries of clusterSecrets"];
    }
    const path = textAt(object, "spec", "path");
    return isKustomization(key) && path !== `./${tree.path}` ? [`Flux's objects in ${path}`] : [];
  });
}
