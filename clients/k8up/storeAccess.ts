/**
 * Describes the store of a schedule for those who run restic without K8up: the controllers, the
 * daily check and the CLI. provider/scripts/shared/backup-store.sh reads it. Pure.
 */
import { posix } from "node:path";
import { z } from "zod";
import { resticCredentials, resticRepository } from "./backends";
import type { BackupSchedule } from "./objects";

/** Where the value of one of restic's variables is. For a certificate, that is its content. */
export interface StoreCredential {
  variable: string;
  kind: "secret" | "configmap";
  name: string;
  key: string;
}

export interface StoreAccess {
  repository: string;
  /** Any of them may be missing. Of two for one variable, the later one counts. */
  credentials: StoreCredential[];
}

/** The variables whose values are joined in a file. */
export const STORE_CERTIFICATES = ["RESTIC_CACERT", "RESTIC_TLS_CLIENT_CERT"];

/** The kinds of stores that can be reached from outside a pod, with their usual variables. */
const VARIABLES: Readonly<Record<string, string[]>> = {
  s3: ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_DEFAULT_REGION"],
  rest: ["RESTIC_REST_USERNAME", "RESTIC_REST_PASSWORD"],
  b2: [],
  azure: [],
  gs: [],
};
const OF_REST: Readonly<Record<string, string>> = {
  USER: "RESTIC_REST_USERNAME",
  PASSWORD: "RESTIC_REST_PASSWORD",
};

const named = z.object({ name: z.string() });
const variables = z.array(
  named.extend({ valueFrom: z.object({ secretKeyRef: named.extend({ key: z.string() }) }) }),
);
const sources = z.array(z.object({ secretRef: named.optional() }));
const mounts = z.array(named.extend({ mountPath: z.string(), subPath: z.string().default("") }));
const items = z.array(z.object({ key: z.string(), path: z.string() })).default([]);
const volumes = z.array(
  named.extend({
    secret: z.object({ secretName: z.string(), items }).optional(),
    configMap: named.extend({ items }).optional(),
  }),
);

/** Undefined for a store that only K8up's pods reach, such as a volume. */
export function describeStoreAccess(schedule: BackupSchedule): StoreAccess | undefined {
  const { backend } = schedule;
  const repository = resticRepository(backend)?.replace("$(USER):$(PASSWORD)@", "") ?? "";
  const usual = VARIABLES[repository.split(":")[0] ?? ""];
  if (usual === undefined) return undefined;
  const stated = variables
    .parse(resticCredentials(backend))
    .map(({ name, valueFrom }): StoreCredential => {
      return { variable: OF_REST[name] ?? name, kind: "secret", ...valueFrom.secretKeyRef };
    });
  const others = ["RESTIC_PASSWORD", ...usual].filter(
    (name) => !stated.some(({ variable }) => variable === name),
  );
  const inherited = sources
    .parse(backend.envFrom)
    .flatMap(({ secretRef }) => secretRef?.name ?? [])
    .flatMap((name) =>
      others.map((key): StoreCredential => ({ variable: key, kind: "secret", name, key })),
    );
  const { caCert, clientCert, clientKey } = backend.tlsOptions;
  const certificates = [
    ...findMountedFile(schedule, "RESTIC_CACERT", caCert),
    ...findMountedFile(schedule, "RESTIC_TLS_CLIENT_CERT", clientCert),
    ...findMountedFile(schedule, "RESTIC_TLS_CLIENT_CERT", clientKey),
  ];
  return {
    repository: repository.replace(/(?<!:)\/+$/, ""),
    credentials: [...inherited, ...stated, ...certificates],
  };
}

function findMountedFile(
  { backend, backupSpec }: BackupSchedule,
  variable: string,
  file: string,
): StoreCredential[] {
  const mount = mounts
    .parse(backend.volumeMounts)
    .find(({ mountPath }) => `${file}/`.startsWith(posix.join(mountPath, "/")));
  const { secret, configMap } =
    volumes.parse(backupSpec["volumes"] ?? []).find(({ name }) => name === mount?.name) ?? {};
  const name = secret?.secretName ?? configMap?.name;
  if (mount === undefined || name === undefined) return [];
  const path = posix.join(mount.subPath, posix.relative(mount.mountPath, file));
  const key = (secret ?? configMap)?.items.find((item) => item.path === path)?.key ?? path;
  return [{ variable, kind: secret ? "secret" : "configmap", name, key }];
}
