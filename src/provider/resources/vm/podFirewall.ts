/** The pod firewall of a `MicroVm`. scripts/machines/pod-firewall.sh sets it. */
import { warnOfFault } from "../../../base/log";
import type { VmFact } from "../../../clients/host/facts/vmFacts";
import type { Inputs, State } from "../../../contract/resources/microVm";
import { DOCS } from "../../../contract/manual";
import type { Context } from "../../lifecycle/resource";

type FirewallState = Pick<State, "closedNetworks" | "openTaps">;

export function podFirewallState(vm: VmFact | undefined): FirewallState {
  const { closedNetworks, closedTaps = [], taps = [] } = vm ?? {};
  if (closedNetworks === undefined) return { closedNetworks: [], openTaps: [] };
  const open = taps.filter(({ name, link }) => link !== "missing" && !closedTaps.includes(name));
  return { closedNetworks, openTaps: open.map(({ name }) => name) };
}

/** `up` sets the rule on such a host too, so the VM has no drift until it restarts. */
export function warnIfStartOpensPods(
  context: Pick<Context, "log" | "urn">,
  { host, name }: Pick<Inputs, "host" | "name">,
  vm: VmFact | undefined,
): void {
  if (vm?.opensAtStart !== true) return;
  warnOfFault(
    context,
    `${name} loses its pod firewall at each reboot, because ${host} runs an older NixOS module.`,
    `Switch ${host} to this version's modules: ${DOCS}/operations.md#upgrade-pulumi-microvm`,
  );
}

export const closesOtherNetworks = (wanted: Inputs, state: FirewallState): boolean =>
  state.closedNetworks.join() !== (wanted.closedNetworks ?? []).join();

/** For a preview. Empty if the rule stays as it is. */
export function explainPodFirewall(wanted: Inputs, state: FirewallState | undefined): string[] {
  if (state === undefined) return [];
  if (!closesOtherNetworks(wanted, state) && state.openTaps.length === 0) return [];
  const networks = wanted.closedNetworks?.join(", ") ?? "";
  return [`the pod firewall ${networks === "" ? "is removed" : `closes ${networks}`}`];
}
