/** An empty repository of restic. Its key takes no time to derive, unlike one of `restic init`. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../dev/lab/paths";

const FIXTURE = join(checkout, "tests", "fixtures", "claim-backups", "repository");

/** Creates it in this directory, and returns what opens it. */
export function createEmptyRepository(repository: string) {
  cpSync(FIXTURE, repository, { recursive: true });
  return { repository, credentials: { RESTIC_PASSWORD: "tests" } };
}
