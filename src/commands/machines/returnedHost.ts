/** Opens a host that has come back. It may still have `forget: true`, and the state may be lost. */
import { hostNameNow } from "../../base/configSchema";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { HostClient } from "../../clients/host/host";
import type { Call } from "../../clients/host/operation";
import { list } from "../../contract/plural";
import type { SiteModel } from "../../site/model";
import { readUrnPrefix } from "../pulumi/config";
import { selectResources } from "../pulumi/resources";
import { hostsConfig, readSiteModel, siteFile } from "../stack/site";
import { withHostPool } from "../stack/stackHosts";
import { readRecordedState } from "../stack/state";
import { errorText, failUsage } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** A large PVC takes days over a slow line. */
const WORK_SECONDS = 20 * 24 * 3600;

export interface ReturnedHost {
  name: string;
  client: HostClient;
  facts: HostFacts;
  /** Its `urn` is the prefix of the stack. */
  call: Call;
  /** False only if the site has certainly gone on without the VM of this name on this host. */
  mayBeInService: (vm: string) => boolean;
}

export async function withReturnedHost<T>(
  terminal: Terminal,
  flags: StackFlags,
  name: string,
  work: (host: ReturnedHost) => Promise<T>,
): Promise<T> {
  // A refused `recover` leaves no stack behind.
  const model = readSiteModel(terminal, await siteFile(flags, () => undefined));
  const names = model.hypervisors.map((one) => one.name);
  if (!names.includes(name)) {
    failUsage(`the site has no hypervisor ${name}`, `It has ${list(names)}.`);
  }
  const config = await hostsConfig(flags, model);
  const state = await readRecordedState(terminal, flags).catch((error: unknown) => {
    terminal.note(`warning: using only the site file: ${errorText(error)}`);
  });
  const recorded = selectResources(state?.resources ?? [], "MicroVm").map(({ inputs }) => ({
    name: inputs.name ?? "",
    hypervisor: hostNameNow(config, inputs.host ?? ""),
  }));
  const mayBeInService = (vm: string): boolean => mayServeSite(vm, name, model, recorded);
  return runInterruptibly((signal) =>
    withHostPool(config, async (pool) => {
      const deadline = Date.now() + WORK_SECONDS * 1000;
      const status = terminal.step ?? ((text: string): void => terminal.note(text));
      const call = { urn: readUrnPrefix(flags), deadline, signal, status };
      const client = pool.get(name);
      return work({ name, client, facts: await client.read(call), call, mayBeInService });
    }),
  );
}

/**
 * An edit of the site file may not be applied yet, and a state may be old. So both must agree that
 * the VM is not on this host. If the state lacks the VM, only `forget: true` tells that.
 */
function mayServeSite(
  vm: string,
  host: string,
  { vms, hypervisors }: SiteModel,
  recorded: readonly { name: string; hypervisor: string }[],
): boolean {
  if ([...vms, ...recorded].some((one) => one.name === vm && one.hypervisor === host)) return true;
  const isForgotten = hypervisors.some(({ name, forget }) => name === host && forget);
  return !isForgotten && !recorded.some(({ name }) => name === vm);
}
