/** Checks that `MicroVm` and `K0sNode` share before they change a VM. */
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { VmSpec, State } from "./state";
import { vmNameOnHost } from "./state";
import type { Owner } from "../../../base/ownership";
import type { VmEffect } from "../../../contract/changes/effects";
import type { Context } from "../../lifecycle/resource";
import { hostAwaitsNewSystem } from "../shared/obstacles";
import { decideVmEffect } from "./decision";
import { refuseReplaced } from "../shared/replacedImages";

/**
 * Refuses to change a VM in the host's option `microvm.vms`, because the host installs the declared
 * runner again at each boot. `present`: the name of the VM on the host.
 */
export function refuseHostDeclaredVm(
  { units }: HostFacts,
  { host, name, runner }: VmSpec,
  observed: State | undefined,
  present = name,
): void {
  const isKept = observed === undefined || (observed.runner === runner && present === name);
  if (isKept || units?.has(`install-microvm-${present}.service`) !== true) return;
  throw new ProviderError(
    "checks",
    `${host}: VM ${present} is declared in the host's configuration, which installs its runner ` +
      "again at each boot; nothing was changed",
    `Remove microvm.vms.${present} from the configuration of ${host}, and activate it. The VM ` +
      "keeps running. Then run up again.",
  );
}

/**
 * Throws if the new runner is not on the host, as when `--target` skips the `NixClosure`. The VM
 * would stop, and could not start again.
 */
export function requireRunnerOnHost(facts: HostFacts, wanted: VmSpec, owner: Owner): void {
  const { host, name, renamedFrom = name, runner } = wanted;
  const closure = facts.closures?.get(name) ?? facts.closures?.get(renamedFrom);
  const copied = closure?.["runner"];
  const { current, booted, old } = facts.vms.get(vmNameOnHost(facts, wanted, owner)) ?? {};
  if (copied === undefined || [copied, current, booted, old].includes(runner)) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${name} needs ${runner}, which was not copied to the host; nothing was changed`,
    "Run up for the whole stack: it copies the runner first.",
  );
}

/** Throws if the change would stop a VM whose open image is not at its path. */
export function refuseLossOfImage(
  facts: HostFacts,
  wanted: VmSpec,
  observed: State | undefined,
): void {
  if (!["restart", "stop"].includes(decideVmEffect(wanted, observed).effect)) return;
  refuseReplaced(wanted.host, facts, ({ vm }) => vm === wanted.name);
}

const STARTS: readonly VmEffect[] = ["start", "restart"];

/** Refuses a start or a restart if the directory of a share is missing on the host. */
export async function refuseMissingShares(
  context: Context,
  wanted: VmSpec,
  observed: State | undefined,
): Promise<void> {
  if (!STARTS.includes(decideVmEffect(wanted, observed).effect)) return;
  const directories = context.pool.faults(wanted.host, "directories");
  const missing = await directories.of(context, wanted.shareSources);
  if (missing.length === 0) return;
  const what =
    `${wanted.host}: VM ${wanted.name} shares ${missing.join(", ")}, ` +
    "and the host has no such directory";
  if (await hostAwaitsNewSystem(context, wanted.host)) {
    const condition = "The up fails unless the new system of the host creates it";
    context.log.warning(context.urn, `${what}. ${condition}`);
    return;
  }
  throw new ProviderError(
    "operation",
    `${what}; nothing was changed`,
    `Create it on ${wanted.host}: mkdir -p ${missing.join(" ")}. Or correct the share's source ` +
      "in the site.",
  );
}
