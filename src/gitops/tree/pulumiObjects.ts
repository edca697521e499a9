/**
 * The objects with which Pulumi hands a cluster over to Flux. Both the reader of the tree and the
 * components use these definitions. Pure.
 */
import { FLUX_NAMESPACE, FLUX_SYNC } from "../../contract/gitops";

export { FLUX_NAMESPACE, FLUX_SYNC };

export const AGE_SECRET_NAME = "sops-age";

/** Gitea's administrator, in the namespace of Gitea. */
export const GITEA_ADMIN_SECRET = "gitea-admin";

/** For postBuild.substituteFrom of Kustomizations in flux-system. */
export const SETTINGS_MAP = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "cluster-settings", namespace: FLUX_NAMESPACE },
};
export const CLUSTER_SECRETS = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "cluster-secrets", namespace: FLUX_NAMESPACE },
};

/**
 * The root Kustomization, as `flux bootstrap` creates it. It has no substitutions, because the
 * Kustomizations in the tree request their own. `path` is relative to the root of the Git
 * repository. Without an age key, it has no decryption, because Flux would wait for the Secret. It
 * names a ServiceAccount, because the default one may apply nothing in a Flux with multi-tenancy
 * lockdown.
 */
export function rootKustomization(path: string, hasAgeKey: boolean, ageSecret = AGE_SECRET_NAME) {
  return {
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata: { name: FLUX_SYNC, namespace: FLUX_NAMESPACE },
    spec: {
      interval: "10m",
      path: `./${path}`,
      prune: true,
      serviceAccountName: "kustomize-controller",
      sourceRef: { kind: "GitRepository", name: FLUX_SYNC },
      ...(hasAgeKey && { decryption: { provider: "sops", secretRef: { name: ageSecret } } }),
    },
  };
}
