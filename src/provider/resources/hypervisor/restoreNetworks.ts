/** Restores the named networks of a host: scripts/hosts/networks-restore.sh. */
import { ownCommand } from "../../../contract/commands";
import type { Inputs } from "../../../contract/resources/hypervisor";
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";
import { findNetworkFaults } from "./networks";

/** systemd-networkd configures the interfaces after it has reported its start. */
const SETTLE_SECONDS = 30;
const PAUSE_MS = 300;

export const hostNetworksToCheck = ({ networks, checks }: Inputs): Inputs["networks"] =>
  checks.bridge === "off" ? undefined : networks;

/** Repairs the named networks of the host if they have faults, and returns its facts afterwards. */
export async function restoreHostNetworks(
  context: Context,
  wanted: Inputs,
  known: HostFacts,
): Promise<HostFacts> {
  const networks = hostNetworksToCheck(wanted) ?? [];
  if (findNetworkFaults(known, networks).all.length === 0) return known;
  const host = context.pool.get(wanted.host);
  // A switch may have ended a moment ago.
  const facts = await host.readAgain(context);
  const { ofLinks, all } = findNetworkFaults(facts, networks);
  if (all.length === 0) return facts;
  await host.operate(context, {
    script: "networks-restore",
    machineId: facts.machineId,
    parameters: { links: ofLinks.length > 0 ? "yes" : "no" },
    seconds: context.workSeconds,
  });
  const pace = { name: wanted.host, ...within(context, SETTLE_SECONDS), pauseMs: PAUSE_MS };
  return poll(pace, async () => {
    const now = await host.readAgain(context);
    const left = findNetworkFaults(now, networks).all;
    if (left.length === 0) return now;
    return new PollAgain(
      new ProviderError(
        "operation",
        `${wanted.host}: its networks were not restored: ${left.join("; ")}`,
        `Check its log: ${ownCommand(`ssh ${wanted.host} journalctl -u systemd-networkd`)}`,
      ),
    );
  });
}
