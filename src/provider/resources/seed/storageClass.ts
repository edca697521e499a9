/**
 * The StorageClass of Gitea's first PVC. It must not belong to Ceph by default, because Flux
 * manages Ceph and reads from Gitea. The class of a PVC cannot change.
 */
import { z } from "zod";
import { helmMerge, parseValues } from "../../../contract/json";
import { ProviderError } from "../../../base/errors";
import { withKubeErrors } from "../../../clients/kube/failure";
import { findDefaultStorageClass } from "../../../clients/readiness/platform";
import { DEFAULT_GITEA_PVC } from "../../../pvcs/contract";
import type { Context } from "../../lifecycle/resource";
import { withFirstValues } from "./state";
import type { Inputs, SeenSeed } from "./state";

/** The values of a chart that creates a PVC, with the defaults of Gitea's. */
const pvcValues = z.object({
  persistence: z.object({
    enabled: z.literal(true).optional(),
    create: z.literal(true).optional(),
    claimName: z.string().default(DEFAULT_GITEA_PVC),
    storageClass: z.string(),
  }),
});
const pvc = z.object({ spec: z.object({ storageClassName: z.string().default("") }) });

/**
 * Before the first installation, puts into `firstValues` the class of a PVC that exists. Without
 * any class, it names the default one. `seen`: undefined if the cluster does not exist yet.
 */
export async function withStorageClass(
  context: Context,
  wanted: Inputs,
  seen: SeenSeed | undefined,
): Promise<Inputs> {
  const { firstValues, releaseName, namespace, cluster } = wanted;
  if (firstValues === undefined || seen?.release !== undefined) return wanted;
  const values = parseValues(withFirstValues(wanted, undefined).values);
  const persistence = pvcValues.safeParse(values).data?.persistence;
  if (persistence === undefined) return wanted;
  const objects = seen && context.pool.releases().cluster.objects(context);
  const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${persistence.claimName}`;
  const storageClass = await withKubeErrors(releaseName, cluster, async () => {
    const existing = await objects?.get(path);
    if (existing !== undefined) return pvc.parse(existing).spec.storageClassName;
    if (persistence.storageClass !== "") return persistence.storageClass;
    const found = objects && (await findDefaultStorageClass(objects));
    const isCeph = String(found?.["provisioner"]).endsWith(".csi.ceph.com");
    if (isCeph || (found === undefined && wanted.defaultIsCeph === true)) throw onCeph(wanted);
    return found?.metadata.name ?? "";
  });
  const named = helmMerge(parseValues(firstValues), { persistence: { storageClass } });
  return { ...wanted, firstValues: JSON.stringify(named) };
}

const onCeph = ({ releaseName }: Inputs): ProviderError =>
  new ProviderError(
    "input",
    `${releaseName}: its volume would get the default StorageClass, which belongs to Ceph. Flux ` +
      "manages Ceph and reads from Gitea, so it could not repair Ceph",
    "Add gitops.seeds.openebs, or set gitops.seeds.gitea.values.persistence.storageClass.",
  );
