/** Refuses an `up` without a state that would take abandoned VMs over, and start them. */
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { readSiteQuietly } from "../../stack/site";
import { openSiteAccess, withSiteHosts } from "../../stack/siteHosts";
import { refuseRecovery } from "../../terminal/errors";
import { runInterruptibly } from "../../terminal/interrupt";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { listAbandonedInTheWay } from "../losses";
import { surveySite } from "../site";

export async function refuseAbandonedTakeover(
  terminal: Terminal,
  flags: StackFlags,
): Promise<void> {
  // A program can have a site that only it can load.
  const model = await readSiteQuietly(terminal, flags).catch(() => undefined);
  if (model === undefined || model.copies !== undefined) return;
  const survey = await terminal.during("looking at the VMs", () =>
    runInterruptibly(async (signal) => {
      const site = await openSiteAccess({ terminal, flags, model, signal });
      return withPrivateDirectory((scratch) =>
        withSiteHosts(site, (context) => surveySite(context, site, undefined, { scratch })),
      );
    }),
  );
  const names = listAbandonedInTheWay(survey).map(({ name }) => name);
  if (names.length === 0) return;
  refuseRecovery(
    `this plan would take over the old ${list(names)}, which the site has replaced since`,
    `To get the newest data back, run: ${ownCommand("recover")}`,
  );
}
