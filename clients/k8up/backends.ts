/** Turns a backend of K8up into the address and the variables of restic, as K8up does. Pure. */
import { z } from "zod";

const opaque = z.looseObject({});
const text = z.string().default("");
const place = z
  .looseObject({ endpoint: text, bucket: text, container: text, path: text, mountPath: text })
  .optional();

export const k8upBackendSchema = z.object({
  repoPasswordSecretRef: opaque.optional(),
  envFrom: z.array(opaque).default([]),
  tlsOptions: z.object({ caCert: text, clientCert: text, clientKey: text }).prefault({}),
  volumeMounts: z.array(opaque).default([]),
  azure: place,
  b2: place,
  gcs: place,
  local: place,
  rest: z.looseObject({ url: text }).optional(),
  s3: place,
  swift: place,
});
export type K8upBackend = z.infer<typeof k8upBackendSchema>;

/** The address for restic. Undefined if the backend leaves it to the settings of the operator. */
export function resticRepository(backend: K8upBackend): string | undefined {
  const { azure, b2, gcs, local, rest, s3, swift } = backend;
  if (azure) return `azure:${azure.container}:${azure.path || "/"}`;
  if (b2) return `b2:${b2.bucket}:${b2.path}`;
  if (gcs) return `gs:${gcs.bucket}:/`;
  if (local) return local.mountPath;
  // Kubernetes expands the two variables.
  if (rest) return `rest:${rest.url.replace("://", () => "://$(USER):$(PASSWORD)@")}`;
  if (s3?.endpoint && s3.bucket) return `s3:${s3.endpoint}/${s3.bucket}`;
  return swift && `swift:${swift.container}:${swift.path}`;
}

/** The entries of a container's `env` that refer to the Secrets of the backend. */
export function resticCredentials(backend: K8upBackend): object[] {
  const { repoPasswordSecretRef, azure, b2, gcs, rest, s3 } = backend;
  return Object.entries({
    RESTIC_PASSWORD: repoPasswordSecretRef,
    AWS_ACCESS_KEY_ID: s3?.["accessKeyIDSecretRef"],
    AWS_SECRET_ACCESS_KEY: s3?.["secretAccessKeySecretRef"],
    AZURE_ACCOUNT_NAME: azure?.["accountNameSecretRef"],
    AZURE_ACCOUNT_KEY: azure?.["accountKeySecretRef"],
    B2_ACCOUNT_ID: b2?.["accountIDSecretRef"],
    B2_ACCOUNT_KEY: b2?.["accountKeySecretRef"],
    GOOGLE_PROJECT_ID: gcs?.["projectIDSecretRef"],
    GOOGLE_ACCESS_TOKEN: gcs?.["accessTokenSecretRef"],
    USER: rest?.["userSecretRef"],
    // K8up spells it this way.
    PASSWORD: rest?.["passwordSecretReg"],
  }).flatMap(([name, secretKeyRef]) => (secretKeyRef ? { name, valueFrom: { secretKeyRef } } : []));
}
