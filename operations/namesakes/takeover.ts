/** Refuses an `up` without a state that would take abandoned VMs over, and start them. */
import { withPrivateDirectory } from "../../base/privateDirectory";
import { ownCommand } from "../../contract/commands";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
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
import type { JudgedVm } from "./identity";
import { findVmsOnHosts, listBackupsAsWitnesses } from "./witnesses";

export async function refuseAbandonedTakeover(
  terminal: Terminal,
  flags: StackFlags,
): Promise<void> {
  // A program can have a site that only it can load.
  const model = await readSiteQuietly(terminal, flags).catch(() => undefined);
  if (model === undefined || model.copies !== undefined) return;
  const judged = await terminal.during("looking at the VMs", () =>
    runInterruptibly(async (signal) => {
      const site = await openSiteAccess({ terminal, flags, model, signal });
      return withPrivateDirectory((scratch) =>
        withSiteHosts(site, (context) => judgePlacedVms(context, site, scratch)),
      );
    }),
  );
  // Without a lost host, a successor would have been found.
  const hasLostHost = model.hypervisors.some(({ forget }) => forget);
  const namesOf = (verdict: JudgedVm["verdict"]): string[] =>
    judged.filter((one) => one.verdict === verdict).map(({ name }) => name);
  const remedy = `To get the newest data back, run: ${ownCommand("recover")}`;
  if (namesOf("abandoned").length > 0) {
    const old = list(namesOf("abandoned"));
    refuseRecovery(`this plan would take over the old ${old}, which the site has replaced`, remedy);
  }
  if (hasLostHost && namesOf("doubtful").length > 0) {
    const old = list(namesOf("doubtful"));
    refuseRecovery(`this plan would take over ${old}, which the site may have replaced`, remedy);
  }
}

/** Of the VMs that a host has where the site places them. */
async function judgePlacedVms(
  context: Context,
  site: SiteAccess,
  scratch: string,
): Promise<JudgedVm[]> {
  const { vms } = site.model;
  const placed = Object.fromEntries(vms.map(({ name, hypervisor }) => [name, hypervisor]));
  const running = vms.filter((vm) => vm.running).map(({ name }) => name);
  return judgeFoundVms({
    found: await findVmsOnHosts(context, running),
    placed,
    controllers: vms.filter(({ role }) => isController(role)).map(({ name }) => name),
    recorded: undefined,
    marks: await readVmMarks(context),
    ...(await listBackupsAsWitnesses(context, site, scratch)),
    keep: [],
    abandon: [],
    now: Date.now() / 1000,
  }).filter(({ name, host }) => placed[name] === host);
}
