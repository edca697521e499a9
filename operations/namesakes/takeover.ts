/** Refuses an `up` without a state that would take abandoned VMs over, and start them. */
import { withPrivateDirectory } from "../../base/privateDirectory";
import { ownCommand } from "../../contract/commands";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import { contactableHosts } from "../../observation/guests";
import { readVmMarks } from "../../observation/recoveryRecord";
import type { Context } from "../../provider/lifecycle/resource";
import { readSiteQuietly } from "../stack/site";
import { openSiteAccess, withSiteHosts } from "../stack/siteHosts";
import type { SiteAccess } from "../stack/siteHosts";
import { refuseRecovery } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { judgeFoundVms } from "./identity";
import { listFoundVms } from "./survey";
import { listBackupsAsWitnesses } from "./witnesses";

export async function refuseAbandonedTakeover(
  terminal: Terminal,
  flags: StackFlags,
): Promise<void> {
  // A program can have a site that only it can load.
  const model = await readSiteQuietly(terminal, flags).catch(() => undefined);
  if (model === undefined || model.copies !== undefined) return;
  const names = await terminal.during("looking at the VMs", () =>
    runInterruptibly(async (signal) => {
      const site = await openSiteAccess({ terminal, flags, model, signal });
      return withPrivateDirectory((scratch) =>
        withSiteHosts(site, (context) => findAbandonedVms(context, site, scratch)),
      );
    }),
  );
  if (names.length === 0) return;
  refuseRecovery(
    `this plan would take over the old ${list(names)}, which the site has replaced since`,
    `To get the newest data back, run: ${ownCommand("recover")}`,
  );
}

/** Those that a host has where the site places them. */
async function findAbandonedVms(
  context: Context,
  site: SiteAccess,
  scratch: string,
): Promise<string[]> {
  const { pool, urn } = context;
  const found = await Promise.all(
    contactableHosts(context).map(async (host) =>
      listFoundVms(host, await pool.get(host).read(context), { urn, running: [] }),
    ),
  );
  const { vms } = site.model;
  const placed = Object.fromEntries(vms.map(({ name, hypervisor }) => [name, hypervisor]));
  return judgeFoundVms({
    found: found.flat(),
    placed,
    controllers: vms.filter(({ role }) => isController(role)).map(({ name }) => name),
    recorded: undefined,
    marks: await readVmMarks(context),
    backups: await listBackupsAsWitnesses(context, site, scratch),
    keep: [],
    abandon: [],
    now: Date.now() / 1000,
  })
    .filter(({ name, host, verdict }) => verdict === "abandoned" && placed[name] === host)
    .map(({ name }) => name);
}
