/** `pulumi-microvm purge --erase VM`: erases the volumes and the /etc of a removed VM. */
import { UnconfirmedLoss } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import { DOCS } from "../../contract/manual";
import { isResource } from "../pulumi/resources";
import type { HostData } from "../../provider/commands/erase";
import { hostOrphans, purgeOrphansCommand } from "../stack/orphans";
import type { Orphan } from "../stack/orphans";
import { recheckAfterAnswer, findStackProtection } from "../stack/protection";
import { readSiteQuietly } from "../stack/site";
import { findResourceHost } from "../stack/stack";
import type { Stack } from "../stack/stack";
import type { StackHosts } from "../stack/stackHosts";
import { readRecordedState } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import { confirmByTypingName } from "../terminal/question";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { warnOfPvcData } from "../../pvcs/commands";
import { warnOfLastWrites } from "./lastWrites";

export interface PurgeTargetFlags extends StackFlags {
  /** The hypervisor, if several have an object of that name. */
  host?: string;
  /** The same name again, to skip the question. */
  confirm?: string;
}

/** Lists the data of the VM, asks, and erases what it has listed. */
export async function eraseVmData(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
  name: string,
  flags: PurgeTargetFlags,
): Promise<void> {
  if (!/^[a-z0-9-]+$/.test(name)) failUsage(`${name} is not the name of a VM`, "Omit --erase.");
  const { stack } = parseUrn(state.prefix);
  const findSpared = async (current: StackState): Promise<string[]> =>
    findStackProtection(await readSiteQuietly(terminal, flags), current).spared;
  const spared = await findSpared(state);
  const found = await terminal.during("looking at the hosts", () =>
    stackHosts.findVmData(name, spared, flags.host),
  );
  const data = onlyOne(found, name, stack);
  const orphans = hostOrphans(data.host, await stackHosts.facts(data.host), state).filter((one) =>
    one.name.startsWith(`${name}.`),
  );
  refuseRecorded(state, data, name, orphans);
  refuseKept(data.host, data.listing.kept);
  for (const path of data.listing.data) terminal.note(`${data.host}: ${path}`);
  warnOfLastWrites(terminal, orphans);
  await warnOfPvcData(terminal, stackHosts, state, name);
  const question = `Type ${name} to erase this data of the stack ${stack} for good: `;
  await confirmByTypingName(terminal, question, name, flags.confirm, stackHosts.signal);
  // Only the site and the state know whether another VM shares the data by now.
  await recheckAfterAnswer(async () => {
    const now = (await readRecordedState(terminal, flags)) ?? state;
    refuseRecorded(now, data, name, orphans);
    if ((await findSpared(now)).includes(name)) {
      refuseKept(data.host, [`${name} (the site protects, imports or shares its data)`]);
    }
  });
  const kept = await terminal.during(`erasing ${name}`, () => stackHosts.erase(data));
  if (kept.length > 0) {
    throw new UnconfirmedLoss(
      `since the question: ${data.host} keeps the data of ${kept.join(", ")}`,
    );
  }
  terminal.print(`${data.host}: the data of ${name} was erased (stack ${stack})`);
}

function onlyOne(found: readonly HostData[], name: string, stack: string): HostData {
  const hosts = found.map(({ host }) => host).join(", ");
  if (found.length > 1) failUsage(`${name} is on several hosts: ${hosts}`, "Pass --host NAME.");
  if (found[0] !== undefined) return found[0];
  throw new CliError(`no host has data of a VM ${name} of the stack ${stack}`, EXIT.failed);
}

/** Refuses a VM in service. `orphans`: its unused images there, which the user may have meant. */
function refuseRecorded(
  { config, resources, prefix }: Stack,
  data: HostData,
  name: string,
  orphans: readonly Orphan[],
): void {
  const isRecorded = resources.some((one) => {
    const isOnHost = findResourceHost(config, one) === data.host;
    const vm = isResource(one, "Volume") ? one.inputs.vm : one.inputs.name;
    return vm === name && (isOnHost || one.inputs.machineId === data.machineId);
  });
  if (!isRecorded) return;
  const setAside = orphans.filter(({ outdatedCopyOf }) => outdatedCopyOf !== undefined);
  const purge = purgeOrphansCommand(data.host, setAside);
  const remedy =
    setAside.length === 0
      ? "Remove it from the site, run up, and repeat this command."
      : `To erase only its old disks, which were set aside: ${purge}`;
  throw new CliError(
    `${name} is still part of the stack ${parseUrn(prefix).stack}, and keeps its data`,
    EXIT.failed,
    remedy,
  );
}

function refuseKept(host: string, kept: readonly string[]): void {
  if (kept.length === 0) return;
  throw new CliError(
    `${host} keeps the data of ${kept.join(", ")}`,
    EXIT.failed,
    `Without --erase, purge removes what status lists. See ${DOCS}/operations.md#erase-a-stack`,
  );
}
