/** A state can be older than the hosts. What only the state lacks is not left over. Pure. */
import { parseRecord } from "../../base/record";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { ownCommand } from "../../contract/commands";
import type { Orphan } from "../../provider/operations";
import type { SiteModel } from "../../site/model";
import { CliError, EXIT } from "../errors";

/** Throws if the site has this VM or volume on its host, unless the host has it as retained. */
export function refuseWantedOrphan(
  { host, kind, name }: Orphan,
  { records }: Pick<HostFacts, "records">,
  site: SiteModel | undefined,
): void {
  const [vmName, volumeName] = name.split(".");
  const vm = site?.vms.find((one) => one.name === vmName);
  if (vm === undefined || ![vm.hypervisor, vm.movedFrom].includes(host)) return;
  if (kind === "volume") {
    const isRetained = parseRecord(records.get(`volumes/${name}`))?.phase === "retained";
    if (isRetained || !vm.volumes.some((one) => one.name === volumeName)) return;
  }
  throw new CliError(
    `the site has ${kind} ${name} on ${host}, so it stays: the state may be older than the host`,
    EXIT.failed,
    `If it may go, first remove it from the site file. To take it over, run: ${ownCommand("up")}`,
  );
}
