/** The address of the bucket for the backups, and those of its repositories. Pure. */
import type { FaultAndRemedy } from "../../contract/faults";

export const BACKUP_ADDRESS_REMEDY =
  "write s3:https://HOST/BUCKET for a bucket, or rest:https://HOST for a restic server";

/** restic takes the first directory for the bucket, whatever the host name has. */
export const BUCKET_IN_PATH =
  "The host name must not contain the bucket. For https://BUCKET.s3.example.org, write " +
  "s3:https://s3.example.org/BUCKET";

const ADDRESS = /^(s3|rest):(https?:\/\/[\w[][\w.:~/[\]-]*)$/;

/** Undefined for a valid address. A fault never repeats it, because it may have a password. */
export function validateBucketAddress(address: string): FaultAndRemedy | undefined {
  if (address.includes("@")) {
    return {
      what: "must not contain credentials, because it is committed as plain text",
      remedy: "remove them, and set the variables that backup setup --help lists",
    };
  }
  const [, kind, url = ""] = ADDRESS.exec(address) ?? [];
  if (!URL.canParse(url)) {
    return { what: "is not the address of a bucket", remedy: BACKUP_ADDRESS_REMEDY };
  }
  const { hostname, pathname } = new URL(url);
  if (kind === "s3" && /^\/*$/.test(pathname)) {
    const remedy = `${BACKUP_ADDRESS_REMEDY}. ${BUCKET_IN_PATH}`;
    return { what: "has no bucket in its path", remedy };
  }
  if (/^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname)) {
    const what = `names ${hostname}, which on a worker is the worker itself`;
    return { what, remedy: "write an address that the workers reach" };
  }
  return undefined;
}

/** A valid address without a default port, and without empty directories. */
export function normalizeBucketAddress(address: string): string {
  const [, kind, url = ""] = ADDRESS.exec(address) ?? [];
  const { origin, pathname } = new URL(url);
  return `${kind}:${[origin, ...pathname.split("/").filter(Boolean)].join("/")}`;
}

const FINGERPRINT_DIGITS = 16;

/**
 * Gives each temporary cluster its own repository. The stack `dev-2` serves one holder after
 * another, so `site.dev-2` would pass the backups on. Each holder gets a new cluster, so the start
 * of its CA's fingerprint follows: `site.dev-2.9f86d081884c7d65`.
 */
export function withClusterFingerprint(ofStack: string, caFingerprint = ""): string {
  const digits = caFingerprint.replaceAll(":", "").toLowerCase().slice(0, FINGERPRINT_DIGITS);
  return `${ofStack}.${digits || "new"}`;
}
