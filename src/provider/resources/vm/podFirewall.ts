/** The pod firewall of a `MicroVm`. Pure. scripts/machines/pod-firewall.sh sets it. */
import type { VmFact } from "../../../clients/host/facts/vmFacts";
import type { Inputs, State } from "../../../contract/resources/microVm";

type FirewallState = Pick<State, "closedNetworks" | "openTaps">;

export function podFirewallState(vm: VmFact | undefined): FirewallState {
  const { closedNetworks, closedTaps = [], taps = [] } = vm ?? {};
  if (closedNetworks === undefined) return { closedNetworks: [], openTaps: [] };
  const open = taps.filter(({ name, link }) => link !== "missing" && !closedTaps.includes(name));
  return { closedNetworks, openTaps: open.map(({ name }) => name) };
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
