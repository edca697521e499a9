/** A VM that the configuration of its host declares, in microvm.nix's option `microvm.vms`. */
import { ProviderError } from "../../base/errors";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { Inputs, State } from "./state";

/**
 * At each boot, the host installs the declared runner again, so another runner would be lost.
 * `present`: the name of the VM on the host.
 */
export function refuseDeclared(
  { units }: HostFacts,
  { host, name, runner }: Inputs,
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
