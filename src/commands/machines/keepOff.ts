/** `pulumi-microvm keep-off`: stops the old VMs of a returned host, now and at each boot. */
import { parseRecord } from "../../base/record";
import { LAST_WRITES_REMEDY } from "../../base/remedies";
import { VM_STOP_SECONDS } from "../../clients/host/operation";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import { nameField } from "../../contract/resources/fields";
import { isVmLive } from "../../observation/returnedHosts";
import { ownVms } from "../../observation/stackRecords";
import { failUsage } from "../terminal/errors";
import { confirmByTypingName } from "../terminal/question";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { withReturnedHost } from "./returnedHost";
import type { ReturnedHost } from "./returnedHost";

export interface KeepOffFlags extends StackFlags {
  confirm?: string;
}

/** Without `named` VMs, it takes those that the site has certainly left. */
export function keepOffCommand(
  terminal: Terminal,
  hostName: string,
  named: readonly string[],
  flags: KeepOffFlags,
): Promise<void> {
  return withReturnedHost(terminal, flags, hostName, async (host) => {
    const own = ownVms(host.facts, host.call.urn).filter((vm) => nameField.safeParse(vm).success);
    const vms = chooseVms(host, own, named);
    const doubtful = vms.filter((vm) => host.mayBeInService(vm) && isVmLive(host.facts, vm));
    if (doubtful.length > 0) await confirmStop(terminal, host, doubtful, flags);

    // One VM that does not stop must not leave the others running.
    const stops = vms.map((vm) => keepVmOff(host, vm));
    await Promise.allSettled(stops);
    await Promise.all(stops);

    terminal.print(`${hostName} keeps ${list(vms)} off, also when it boots. All data stays.`);
    const others = own.filter((vm) => !vms.includes(vm) && isVmLive(host.facts, vm));
    if (others.length > 0) terminal.print(`It still runs or starts ${list(others)}.`);
    terminal.print(LAST_WRITES_REMEDY);
  });
}

function chooseVms(host: ReturnedHost, own: string[], named: readonly string[]): string[] {
  const { name } = host;
  if (own.length === 0) {
    failUsage(`${name} has no VM of this stack`, "Check the names of the host and of the stack.");
  }
  const unknown = named.filter((vm) => !own.includes(vm));
  if (unknown.length > 0) {
    failUsage(`${name} has no VM ${list(unknown)} of this stack`, `It has ${list(own)}.`);
  }
  const vms = named.length > 0 ? [...named] : own.filter((vm) => !host.mayBeInService(vm));
  if (vms.length > 0) return vms;
  failUsage(
    `the site may still use ${list(own)} on ${name}; nothing was changed`,
    "If a recovery has replaced these VMs, name them: " +
      ownCommand(`keep-off ${name} ${own.join(" ")}`),
  );
}

function confirmStop(
  terminal: Terminal,
  { name, call }: ReturnedHost,
  vms: readonly string[],
  { confirm }: KeepOffFlags,
): Promise<void> {
  terminal.note(
    `The site may still use ${list(vms)} on ${name}. Go on only if a recovery has replaced these ` +
      "VMs: they stop without a drain, and without a check of the quorum.",
  );
  const question = `Type ${name} to keep them off: `;
  return confirmByTypingName(terminal, question, name, confirm, call.signal);
}

async function keepVmOff(host: ReturnedHost, vm: string): Promise<void> {
  const { client, facts, call } = host;
  // The script refuses if the record has got another owner since.
  const urn = parseRecord(facts.records.get(`vms/${vm}`))?.urn ?? "";
  const { machineId } = facts;
  await client.operate(
    { ...call, urn },
    { script: "microvm-keep-off", machineId, parameters: { name: vm }, seconds: VM_STOP_SECONDS },
  );
}
