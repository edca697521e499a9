/** The provider of @pulumi/kubernetes for the resources of a user's program. */
import { CHARTS_NOT_RENDERED } from "../src/contract/components";
import { stopsApi } from "../src/contract/stoppedCluster";
import type { ClusterModel, VmModel } from "../src/site/model";
import { kubeconfigForPlugin, kubernetesProvider } from "./gitops/kubernetes";
import { ClusterApi } from "./gitops/resources";
import type { K0sCluster } from "./resources";
import { stateUrns } from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { dependencyOrFail, knownOutput } from "./sdk/registration";

const NAME = "cluster";

/** The components that the plugin itself constructs. */
const PLUGIN_COMPONENT = /kubernetes:(helm\.sh\/v4|yaml\/v2|kustomize\/v2):/;

export interface UserProviderArgs {
  cluster: ClusterModel;
  vms: readonly VmModel[];
  resource: K0sCluster;
  /** What pods need: the members and the pod network. */
  after: pulumi.Input<pulumi.Resource>[];
}

/**
 * Registers the provider once the API answers and pods can run. It depends on the members, so a
 * destroy deletes its resources while the workers can still end their pods.
 */
export function registerUserProvider(
  { cluster: { name, endpoint }, vms, resource, after }: UserProviderArgs,
  options: { parent: pulumi.Resource; provider: pulumi.ProviderResource },
): pulumi.ProviderResource {
  const { caFingerprint } = resource;
  const isStopped = stopsApi(vms);
  const api = new ClusterApi(
    NAME,
    { cluster: name, endpoint, caFingerprint, ...(isStopped && { stopped: true }) },
    { ...options, dependsOn: [resource, ...after] },
  );
  // `--target` can skip the creation of `api`, but skips no provider. The engine cannot read a
  // state in which a provider depends on a resource that does not exist.
  const dependsOn = dependencyOrFail(api, `The API of ${name}`).then(async () =>
    pulumi.isDryRun() || (await knownOutput(api.id)) ? [api] : [],
  );
  const connection = knownOutput(api.connection);
  const kubeconfig = hiddenFromComponents(
    api,
    kubeconfigForPlugin(resource.kubeconfig, connection, isStopped),
  );
  const { parent } = options;
  const args = { caFingerprint, kubeconfig, isForUser: true };
  return kubernetesProvider(NAME, args, { parent, dependsOn });
}

/**
 * Makes the kubeconfig unknown in a preview without the API, if the stack has such components. The
 * plugin would fail them (pulumi/pulumi-kubernetes#3463), and no `up` could repair the cluster. The
 * engine does not call a plugin whose settings are unknown.
 */
function hiddenFromComponents(
  api: ClusterApi,
  kubeconfig: pulumi.Output<string>,
): pulumi.Output<string> {
  if (!pulumi.isDryRun()) return kubeconfig;
  const mustHide = async (): Promise<boolean> =>
    (await knownOutput(api.awaited)) === true &&
    (await stateUrns())?.some((urn) => PLUGIN_COMPONENT.test(urn)) === true;
  return pulumi.output(mustHide()).apply((isHidden) => {
    if (!isHidden) return kubeconfig;
    void pulumi.log.warn(CHARTS_NOT_RENDERED, api);
    return api.nextConnection.apply(() => kubeconfig);
  });
}
