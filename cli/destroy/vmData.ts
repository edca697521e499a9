/** `pulumi-microvm purge --erase VM`: erases the volumes and the /etc of a removed VM. */
import { nameOf } from "../../base/configSchema";
import { DOCS } from "../../contract/manual";
import type { HostData, Stack, StackHosts } from "../../provider/operations";
import { CliError, EXIT, refuse } from "../errors";
import { confirmName } from "../question";
import type { Terminal } from "../terminal";

interface Request {
  name: string;
  host?: string | undefined;
  confirm?: string | undefined;
  spared: readonly string[];
  /** Throws if an `up` has run meanwhile: another VM may then share the data. */
  requireSameState: () => Promise<void>;
}

export async function eraseVm(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: Stack,
  { name, host, confirm, spared, requireSameState }: Request,
): Promise<void> {
  if (!/^[a-z0-9-]+$/.test(name)) refuse(`${name} is not the name of a VM`, "Omit --erase.");
  const found = await terminal.during("looking at the hosts", () =>
    stackHosts.findVmData(name, spared, host),
  );
  const data = onlyOne(found, name);
  refuseRecorded(state, data, name);
  refuseKept(data.host, data.listing.kept);
  for (const path of data.listing.data) terminal.note(`${data.host}: ${path}`);
  const question = `Type ${name} to erase this data for good: `;
  await confirmName(terminal, question, name, confirm, stackHosts.signal);
  await requireSameState();
  refuseKept(data.host, await terminal.during(`erasing ${name}`, () => stackHosts.erase(data)));
  terminal.print(`${data.host}: the data of ${name} was erased`);
}

function onlyOne(found: readonly HostData[], name: string): HostData {
  const hosts = found.map(({ host }) => host).join(", ");
  if (found.length > 1) refuse(`${name} is on several hosts: ${hosts}`, "Pass --host NAME.");
  if (found[0] !== undefined) return found[0];
  throw new CliError(`no host has data of a VM ${name} of this stack`, EXIT.failed);
}

function refuseRecorded({ config, resources }: Stack, data: HostData, name: string): void {
  const isRecorded = resources.some(({ type, inputs }) => {
    const { host, machineId } = inputs;
    const isOnHost = typeof host === "string" && nameOf(config, host) === data.host;
    const vm = inputs[type.endsWith(":Volume") ? "vm" : "name"];
    return vm === name && (isOnHost || machineId === data.machineId);
  });
  if (!isRecorded) return;
  throw new CliError(
    `${name} is still part of the stack; nothing was erased`,
    EXIT.failed,
    "Remove it from the site, run up, and repeat this command.",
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
