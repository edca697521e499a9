/** Refuses a switch after which the provider could not log in: docs/hosts.md. */
import type { SystemAccess } from "../../../contract/resources/systemAccess";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseSshSessionFacts } from "../../../clients/host/facts/loginFacts";
import { offeredPublicKeys } from "../../../clients/ssh/ownKeys";
import type { Context } from "../../lifecycle/resource";
import { findSshLockOuts } from "./lockOut";
import type { Inputs } from "./state";

/** Refuses a new system in which the provider could not log in. Only reads. */
export async function refuseSshLockOut(
  context: Context,
  { host, toplevel, access }: Inputs,
  facts: HostFacts,
): Promise<void> {
  if (access === undefined || facts.system.current === toplevel) return;
  refuseLostLan(host, access, facts);
  const { pool, signal } = context;
  const findings = findSshLockOuts(access, {
    ...parseSshSessionFacts(await pool.get(host).ask(context, "system-login", {})),
    bridges: facts.bridges ?? new Map(),
    ownKeys: access.login ? await offeredPublicKeys(pool.configOf(host), pool.config, signal) : [],
  });
  if (findings.length === 0) return;
  const lines = findings.map(({ what, remedy }) => `${what}. Remedy: ${remedy}`);
  throw new ProviderError(
    "checks",
    `${host}: its new system would lock the provider out; nothing was changed:\n  - ` +
      lines.join("\n  - "),
    "If the login does remain, set system.allowLockOut: true for the hypervisor.",
  );
}

/** The switch comes before the changes of VMs, and a member needs its network until it has left. */
function refuseLostLan(host: string, { network }: SystemAccess, facts: HostFacts): void {
  if (network?.bridge !== "") return;
  const bridges = [...(facts.bridges ?? [])];
  const [name, lan] = bridges.find(([, { ports }]) => ports.includes(network.card)) ?? [];
  const vms = [...facts.vms].flatMap(([vm, { taps = [] }]) =>
    taps.some((tap) => !tap.name.startsWith("vn-") && lan?.ports.includes(tap.name)) ? [vm] : [],
  );
  if (vms.length === 0) return;
  throw new ProviderError(
    "checks",
    `${host}: its new system has no bridge for the LAN, where VMs still run: ${vms.join(", ")}`,
    `Set bridge: ${name} for the hypervisor, and run up. Then remove that key.`,
  );
}
