/** `cluster.backup` of the site file, and its rules. Pure. */
import type { Issue } from "../parse/issues";
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { mapValue } from "../parse/value";
import { BACKUP, BUCKET, BUCKET_ADDRESS, RETENTION } from "./schema";

/** `hasTimer`: whether a controller can make scheduled backups. */
export function resolveBackup(place: Cursor, hasTimer: boolean) {
  const own = read(BACKUP, place);
  const hasBucket = place.at("bucket").isStated;
  const bucket = {
    address: read(BUCKET_ADDRESS, place).bucket,
    ...read(BUCKET, place),
    retention: read(RETENTION, place.at("retention")),
  };
  const schedule = mapValue(own.schedule, (stated) => {
    if (!hasBucket && own.schedule.isStated) return stated;
    if (!hasTimer) return "none";
    return stated === "none" ? "daily" : stated;
  });
  return { ...own, schedule, bucket: hasBucket ? bucket : undefined, origin: { place } };
}

export function checkBackup(backup: ReturnType<typeof resolveBackup>): Issue[] {
  const { bucket, recipients, origin } = backup;
  if (bucket !== undefined) {
    if (Object.values(bucket.retention).some(({ value }) => value !== 0)) return [];
    const remedy = "set one of its keys above 0; to delete nothing, set appendOnly: true";
    const { path } = origin.place.at("retention");
    return [{ path, code: "inconsistent", what: "keeps no backup", remedy }];
  }
  const needless = Object.keys(BUCKET)
    .map((name) => origin.place.at(name))
    .filter(({ isStated }) => isStated)
    .map(({ path }): Issue => {
      const remedy = "set cluster.backup.bucket with backup setup, or remove this key";
      return { path, code: "inconsistent", what: "has no effect without a bucket", remedy };
    });
  if (!recipients.isStated || recipients.value?.length !== 0) return needless;
  const remedy = "remove it to use ssh.operatorKeys, or set a public key of age or SSH";
  return [...needless, { path: recipients.path, code: "missing", what: "is empty", remedy }];
}
