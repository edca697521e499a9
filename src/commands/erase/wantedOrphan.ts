/** A state can be older than the hosts. What only the state lacks is not left over. Pure. */
import { parseRecord } from "../../base/record";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { ownCommand } from "../../contract/commands";
import type { SiteModel } from "../../site/model";
import { namesOfVm } from "../../site/protection";
import type { Orphan } from "../stack/orphans";
import { CliError, EXIT } from "../terminal/errors";

/**
 * Throws if the site has this VM or volume on its host, unless the host has it as retained. Without
 * a site file, only the program knows. Then a VM that runs counts as wanted.
 */
export function refuseWantedOrphan(
  orphan: Orphan,
  { records, vms }: Pick<HostFacts, "records" | "vms">,
  site: SiteModel | undefined,
): void {
  if (orphan.outdatedCopyOf !== undefined) return;
  const { host, kind, name } = orphan;
  const [vm = ""] = name.split(".");
  if (kind === "volume" && parseRecord(records.get(`volumes/${name}`))?.phase === "retained")
    return;
  const takeOver = `To take it over, run: ${ownCommand("up")}`;
  if (site === undefined && vms.get(vm)?.active === "active") {
    throw new CliError(
      `${vm} runs on ${host}, so ${kind} ${name} stays: the state may be older than the host`,
      EXIT.failed,
      `If it may go, first run systemctl stop microvm@${vm} on ${host}. ${takeOver}`,
    );
  }
  if (site === undefined || !isInSite(orphan, site)) return;
  throw new CliError(
    `the site has ${kind} ${name} on ${host}, so it stays: the state may be older than the host`,
    EXIT.failed,
    `If it may go, first remove it from the site file. ${takeOver}`,
  );
}

/** The state and the host can still have the former name of a VM or a hypervisor. */
function isInSite({ host, kind, name }: Orphan, { hypervisors, vms }: SiteModel): boolean {
  const [vmName = "", volumeName] = name.split(".");
  const hostNow = hypervisors.find(({ renamedFrom }) => renamedFrom === host)?.name ?? host;
  return vms.some(
    (vm) =>
      namesOfVm(vm).includes(vmName) &&
      [vm.hypervisor, vm.movedFrom].includes(hostNow) &&
      (kind !== "volume" || vm.volumes.some((one) => one.name === volumeName)),
  );
}
