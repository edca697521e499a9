/**
 * Stores in the cluster that a PVC is owed data. The record is also what holds the PVC's pods.
 *
 * The record of shop/db is the binding of an admission policy, which selects only that name. The
 * policy forbids Kubernetes to choose or provision a volume for it. So shop/db stays Pending, and
 * so does each pod that needs it, until handOver.ts names its volume. It does not matter who
 * creates the PVC, or how often. The record can exist before the namespace, and outlives a rollback
 * of Helm.
 *
 * A volume with a `claimRef` would hold only the first PVC of that name, and only one that fits
 * its size and its access modes.
 */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { sha256 } from "../../../base/hash";
import { PollAgain, poll, within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import { fromJson } from "../../../contract/json";
import { owedDataSchema } from "../../contract/owedData";
import type { OwedData } from "../../contract/owedData";
import {
  POLICIES_API,
  POLICY_BINDINGS_API,
  writeAdmissionObject,
} from "../../../clients/kube/admissionPolicy";
import { ApiFailure } from "../../../clients/kube/failure";
import { ONE_PAGE, parseKubeObject } from "../../../clients/kube/objectClient";
import type { KubeObject, KubeRestClient, ObjectApi } from "../../../clients/kube/objectClient";
import { PV_API, patchObject, pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";

export const OWED_DATA_API = POLICY_BINDINGS_API;
const POLICY = "pulumi-microvm-owed-data";
/** Labels a record. The annotation of the same name has the `OwedData`. */
const OWED = "pulumi-microvm/owed-data";
/** An API server reads its policies once a second. */
const ENFORCE_SECONDS = 60;

/** The API, the limits and the progress of a command or of a resource. */
export interface OwedWork {
  objects: KubeRestClient;
  call: Limits & { status: (text: string) => void };
}

export interface OwedRecord extends OwedData {
  /** Of the stored object. A change of a record that another run has changed fails. */
  stored: { uid: string; resourceVersion: string };
}

const recordName = (pvc: PvcName): string => `owed-${sha256(pvcTitle(pvc)).slice(0, 20)}`;
const recordPath = (pvc: PvcName): string => `${OWED_DATA_API}/${recordName(pvc)}`;

function parseRecord({ metadata }: KubeObject): OwedRecord {
  const { name, uid, resourceVersion, annotations } = metadata;
  const owed = fromJson(owedDataSchema, annotations[OWED]);
  if (owed !== undefined) return { ...owed, stored: { uid, resourceVersion } };
  const what = `a PVC waits for its data, but this release cannot read its record ${name}`;
  throw new ProviderError("newer-release", what, "Use the release that has written it.");
}

/** Reads the records as `kubectl get --output=json` prints them. */
export function parseOwedDataList(json: string): OwedRecord[] {
  const { items } = z.object({ items: z.array(z.unknown()) }).parse(JSON.parse(json));
  return items.map((one) => parseRecord(parseKubeObject(one)));
}

/** In the order of their PVCs' names. */
export async function listOwedData(objects: ObjectApi, namespace?: string): Promise<OwedRecord[]> {
  return (await objects.list(OWED_DATA_API, { ...ONE_PAGE, labelSelector: OWED }))
    .map(parseRecord)
    .filter(({ claim }) => claim.namespace === (namespace ?? claim.namespace))
    .sort((a, b) => (pvcTitle(a.claim) < pvcTitle(b.claim) ? -1 : 1));
}

export async function getOwedData(
  objects: ObjectApi,
  pvc: PvcName,
): Promise<OwedRecord | undefined> {
  const found = await objects.get(recordPath(pvc));
  return found && parseRecord(found);
}

/**
 * Records what these PVCs are owed, and returns once none of them can get another volume. The PVCs
 * need not exist. One that has a volume keeps it, and its pods run, until `holdOwedPvcs`. A PVC
 * that waits already gets the new source.
 */
export async function oweData(
  work: OwedWork,
  all: readonly Pick<OwedData, "claim" | "source" | "saved" | "together">[],
): Promise<OwedRecord[]> {
  if (all.length === 0) return [];
  const { objects } = work;
  await writeAdmissionObject(objects, POLICIES_API, POLICY, POLICY_SPEC);
  const found = await Promise.all(all.map(({ claim }) => getOwedData(objects, claim)));
  // If one PVC begins anew, the app may have written to the filled volumes of the others.
  const isRepeat = found.every(Boolean);
  const records = await Promise.all(
    all.map(async ({ claim: { namespace, name }, source, saved, together }, index) => {
      const earlier = found[index];
      if (earlier === undefined) {
        const binding = toBinding({ claim: { namespace, name }, source, saved, together });
        return parseRecord(await objects.create(OWED_DATA_API, binding));
      }
      const isSame = isRepeat && JSON.stringify(earlier.source) === JSON.stringify(source);
      const changes = { source, together, filled: undefined };
      return isSame ? earlier : updateOwedData(objects, earlier, changes);
    }),
  );
  await Promise.all(records.map(({ claim }) => awaitEnforcement(work, claim)));
  return records;
}

export async function updateOwedData(
  objects: ObjectApi,
  record: OwedRecord,
  changes: Partial<OwedData>,
): Promise<OwedRecord> {
  const annotations = { [OWED]: JSON.stringify(owedDataSchema.parse({ ...record, ...changes })) };
  const metadata = { resourceVersion: record.stored.resourceVersion, annotations };
  try {
    return parseRecord(await patchObject(objects, recordPath(record.claim), { metadata }));
  } catch (error) {
    if (!(error instanceof ApiFailure) || ![404, 409].includes(error.code)) throw error;
    const what = `another command has changed which data ${pvcTitle(record.claim)} gets`;
    throw new ProviderError("stale", what, "Let it end, and then repeat this one if need be.");
  }
}

/** From now on, the PVC gets any volume, also an empty one. */
export const forgetOwedData = (objects: KubeRestClient, record: OwedRecord): Promise<void> =>
  objects.delete(recordPath(record.claim), record.stored.uid);

const rule = (operation: string, resource: string, more: object = {}): object => ({
  apiGroups: [""],
  apiVersions: ["v1"],
  operations: [operation],
  resources: [resource],
  ...more,
});

/** Kubernetes adds one of these to a PVC when it chooses a volume, or asks for a new one. */
const CHOICE_MARKS = [
  "pv.kubernetes.io/bound-by-controller",
  "volume.kubernetes.io/selected-node",
  "volume.kubernetes.io/storage-provisioner",
];

/** A PVC that names its volume has no choice left, so its owner may change it in any way. */
const POLICY_SPEC = {
  failurePolicy: "Fail",
  matchConstraints: {
    resourceRules: [rule("UPDATE", "persistentvolumeclaims"), rule("CREATE", "persistentvolumes")],
  },
  validations: [
    {
      expression:
        "request.operation == 'UPDATE' && (oldObject.spec.?volumeName.orValue('') != '' || " +
        `${JSON.stringify(CHOICE_MARKS)}.all(mark, ` +
        "mark in oldObject.metadata.?annotations.orValue({}) || " +
        "!(mark in object.metadata.?annotations.orValue({}))))",
      message: "this PVC waits for its data, and the status of pulumi-microvm says what brings it",
    },
  ],
};

/** Its second rule is for `awaitEnforcement`. */
function toBinding(owed: OwedData): object {
  const name = recordName(owed.claim);
  return {
    metadata: { name, labels: { [OWED]: "true" }, annotations: { [OWED]: JSON.stringify(owed) } },
    spec: {
      policyName: POLICY,
      validationActions: ["Deny"],
      matchResources: {
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": owed.claim.namespace } },
        resourceRules: [
          rule("UPDATE", "persistentvolumeclaims", { resourceNames: [owed.claim.name] }),
          rule("CREATE", "persistentvolumes", { resourceNames: [name] }),
        ],
      },
    },
  };
}

/** The PVC's namespace may not exist yet, so a dry run for a volume tests the binding. */
function awaitEnforcement({ objects, call }: OwedWork, pvc: PvcName): Promise<void> {
  const name = pvcTitle(pvc);
  const spec = { capacity: { storage: "1" }, accessModes: ["ReadWriteOnce"], nfs: NOWHERE };
  const late = new ProviderError(
    "deadline",
    `the API server does not apply the admission policy that holds ${name}`,
    "Enable its admission plugin ValidatingAdmissionPolicy, and repeat the command.",
  );
  return poll({ ...within(call, ENFORCE_SECONDS), name, pauseMs: 100 }, () =>
    objects.createAsDryRun(PV_API, { metadata: { name: recordName(pvc) }, spec }).then(
      () => new PollAgain(late),
      (error: unknown) => {
        if (!(error instanceof ApiFailure) || !error.message.includes(POLICY)) throw error;
        return undefined;
      },
    ),
  );
}

const NOWHERE = { server: "pulumi-microvm.invalid", path: "/" };
