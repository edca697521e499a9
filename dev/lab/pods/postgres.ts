/** Debian's PostgreSQL for the image `postgres` of lab/k0s/images.go. Only the soak needs it. */
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { hashOf, makeOnce } from "../../support/cache";
import { step } from "../../support/progress";
import { SUITE_OF_GUESTS, extractPackage } from "../install/debian";
import { addGuestProgram } from "../install/guestPrograms";
import { kubernetesDirectory } from "../kubernetes/ensure";

const VERSIONS = "usr/lib/postgresql";

export const ensurePostgres = (): Promise<string> =>
  makeOnce(join(kubernetesDirectory, `postgres-${hashOf(...SUITE_OF_GUESTS)}`), (partial) =>
    step("unpacking Debian's postgresql", async () => {
      await extractPackage("postgresql", partial, SUITE_OF_GUESTS);
      const [version = ""] = readdirSync(join(partial, VERSIONS));
      symlinkSync(join(VERSIONS, version, "bin"), join(partial, "programs"));
    }),
  );

/** Makes the image work until the lab is reset. */
export async function providePostgres(): Promise<void> {
  addGuestProgram("postgres", await ensurePostgres());
}
