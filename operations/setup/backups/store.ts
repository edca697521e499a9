/** The place of the backups: its address, its credentials, and their form for K8up. */
import { randomBytes } from "node:crypto";
import { BACKUP_PATH_SETTING, BACKUP_SECRET_NAME } from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { failUsage } from "../../terminal/errors";

export const BACKUP_ADDRESS_REMEDY =
  "Pass s3:https://HOST/BUCKET for a bucket, or rest:https://HOST for a restic server.";

/** restic takes the first directory for the bucket, whatever the host name has. */
export const BUCKET_IN_PATH =
  "The host name must not contain the bucket. For https://BUCKET.s3.example.org, pass " +
  "s3:https://s3.example.org/BUCKET.";

export interface BackupStore {
  kind: "s3" | "rest";
  /** `https://s3.example.org:9000` */
  origin: string;
  /** The directories, which begin with the bucket for S3. */
  path: string[];
}

/** An error never repeats the address, because it may have a password. */
export function parseBackupStore(address: string): BackupStore {
  if (address.includes("@")) {
    failUsage(
      "the address must not contain credentials, because it is committed as plain text",
      `Remove them, and set the variables that ${ownCommand("backup setup --help")} lists.`,
    );
  }
  // The address has no character that YAML, Flux or Kubernetes would expand.
  const [, kind, rest = ""] = /^(s3|rest):(https?:\/\/[\w[][\w.:~/[\]-]*)$/.exec(address) ?? [];
  if ((kind !== "s3" && kind !== "rest") || !URL.canParse(rest)) {
    failUsage("the address of the backups is not valid", BACKUP_ADDRESS_REMEDY);
  }
  const { origin, hostname, pathname } = new URL(rest);
  const path = pathname.split("/").filter(Boolean);
  if (kind === "s3" && path.length === 0) {
    failUsage(
      "the address has no bucket in its path",
      `${BACKUP_ADDRESS_REMEDY}\n  ${BUCKET_IN_PATH}`,
    );
  }
  if (/^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname)) {
    failUsage(`in a pod, ${hostname} is the pod itself`, "Pass an address that the workers reach.");
  }
  return { kind, origin, path };
}

/** The address of one stack's repository, as restic takes it. */
export const repositoryInStore = ({ kind, origin, path }: BackupStore, ofStack: string): string =>
  `${kind}:${[origin, ...path, ofStack].join("/")}`;

/**
 * The variable of restic -> the one that the user sets. They differ because AWS_ACCESS_KEY_ID may
 * be the key of Pulumi's state, which must not get into the cluster.
 */
const LOGINS = {
  s3: { AWS_ACCESS_KEY_ID: "BACKUP_ACCESS_KEY", AWS_SECRET_ACCESS_KEY: "BACKUP_SECRET_KEY" },
  rest: { RESTIC_REST_USERNAME: "BACKUP_REST_USER", RESTIC_REST_PASSWORD: "BACKUP_REST_PASSWORD" },
};
const OPTIONAL = { RESTIC_PASSWORD: "BACKUP_PASSWORD", AWS_DEFAULT_REGION: "BACKUP_REGION" };

/** The variables with the user's keys for a repository. */
export const loginVariables = (repository: string): string[] =>
  Object.values(LOGINS[repository.startsWith("s3:") ? "s3" : "rest"]);

/** The entries of the Secret. */
export function readStoreCredentials(
  { kind }: BackupStore,
  env: NodeJS.ProcessEnv,
): Record<string, string> {
  const login = Object.values(LOGINS[kind]);
  const missing = login.filter((name) => !env[name]);
  const isAnonymous = kind === "rest" && missing.length === login.length;
  if (missing.length > 0 && !isAnonymous) {
    failUsage("the credentials for the backups are missing", `Export ${list(missing)}.`);
  }
  const credentials: Record<string, string> = { RESTIC_PASSWORD: randomBytes(24).toString("hex") };
  for (const [entry, name] of Object.entries({ ...LOGINS[kind], ...OPTIONAL })) {
    const value = env[name];
    if (value) credentials[entry] = value;
  }
  return credentials;
}

/** `spec.backend` of the Schedule. */
export function k8upBackend(store: BackupStore): object {
  const entry = (key: string): object => ({ name: BACKUP_SECRET_NAME, key });
  const ofStack = `\${${BACKUP_PATH_SETTING}}`;
  const common = {
    repoPasswordSecretRef: entry("RESTIC_PASSWORD"),
    envFrom: [{ secretRef: { name: BACKUP_SECRET_NAME } }],
  };
  // To keep the server's password secret, we use K8up's backend `local`, which passes any address
  // to restic. Its backend `rest` would write the password into each Snapshot object.
  if (store.kind === "rest") {
    return { ...common, local: { mountPath: repositoryInStore(store, ofStack) } };
  }
  const s3 = {
    endpoint: store.origin,
    bucket: [...store.path, ofStack].join("/"),
    accessKeyIDSecretRef: entry("AWS_ACCESS_KEY_ID"),
    secretAccessKeySecretRef: entry("AWS_SECRET_ACCESS_KEY"),
  };
  return { ...common, s3 };
}
