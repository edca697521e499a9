/** The runner of a VM in the store of its host. `NixClosure` copies it there. */
import { ProviderError } from "../../base/errors";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { Owner } from "../../base/ownership";
import { nameOnHost } from "./state";
import type { Inputs } from "./state";

/**
 * With `--target`, the engine skips the `NixClosure` of the VM. The VM would stop, and could not
 * start without its new runner.
 */
export function requireRunner(facts: HostFacts, wanted: Inputs, owner: Owner): void {
  const { host, name, renamedFrom = name, runner } = wanted;
  const closure = facts.closures?.get(name) ?? facts.closures?.get(renamedFrom);
  const copied = closure?.["runner"];
  const { current, booted, old } = facts.vms.get(nameOnHost(facts, wanted, owner)) ?? {};
  if (copied === undefined || [copied, current, booted, old].includes(runner)) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${name} needs ${runner}, which was not copied to the host; nothing was changed`,
    "Run up for the whole stack: it copies the runner first.",
  );
}
