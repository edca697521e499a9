/** Finds changes of the controllers or the endpoint after which kubeconfigs reach no API. */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { namedMembers } from "../../../base/clusterConfig";
import { pulumiCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { isController } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { ProviderError } from "../../../base/errors";
import { nameList } from "../../../clients/k0s/members";
import { list } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";
import { membersOfLastUpdate } from "../member/view";
import type { MemberInputs } from "../member/view";
import { refuseUsedLanAddress } from "../shared/lan";

/** The IPv4 addresses of a DNS name. Empty if this machine cannot resolve it. */
export type DnsResolver = (name: string) => Promise<string[]>;

const resolveHere: DnsResolver = (name) =>
  lookup(name, { all: true, family: 4 }).then(
    (found) => found.map(({ address }) => address),
    () => [],
  );

type Controller = MemberInputs & { name: string };

/** A controller at whose address no API answers after this change. */
interface Loss extends Controller {
  event: "leaves" | "gets another address" | "stops" | "is lost with its hypervisor";
}

const EXPORT = pulumiCommand("stack output", "kubeconfig --show-secrets");

/**
 * Refuses to give up the address of the endpoint. A stop can be undone, and a forgotten hypervisor
 * is gone already, so these are warnings. `before`: the inputs of the last update.
 */
export async function checkApiEndpoint(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
  resolve = resolveHere,
): Promise<void> {
  if (before === undefined) return;
  const { name, endpoint, sans } = wanted;
  const warn = (what: string, remedy: string): void =>
    context.log.warning(context.urn, withRemedyBelow(`${name}: ${what}`, remedy));
  const losses = lossesOf(context, wanted, before);
  const serving = controllersIn(wanted.members).filter(({ running }) => running !== false);
  /** The losses at the addresses of an endpoint, and whether it has no other address. */
  const effectOn = async (one: string): Promise<{ lost: Loss[]; isAll: boolean }> => {
    const addresses = losses.length === 0 || isIP(one) !== 0 ? [one] : await resolve(one);
    const lost = losses.filter(({ address }) => addresses.includes(address));
    return { lost, isAll: lost.length > 0 && lost.length === new Set(addresses).size };
  };

  const { lost, isAll } = await effectOn(endpoint);
  if (lost.length > 0) {
    const what = `the endpoint ${endpoint} ${describe(endpoint, lost)}`;
    const others = serving.map((one) => `${one.address} (${one.name})`).join(", ");
    const remedy =
      isIP(endpoint) === 0
        ? `Point ${endpoint} only at controllers that stay: ${others}.`
        : `Set cluster.api.endpoint to a virtual IP, a load balancer or a controller: ${others}.`;
    const effect = isAll ? "no kubeconfig would reach the API" : "clients would fail at times";
    const isMeant = ({ event }: Loss): boolean =>
      ["leaves", "gets another address"].includes(event);
    if (isAll && lost.some(isMeant)) {
      throw new ProviderError("input", `${name}: ${what}: ${effect}`, remedy);
    }
    warn(`${what}: ${effect}`, remedy);
  }

  const old = before.endpoint;
  if (old === endpoint) return;
  // The certificate of each controller contains its own address.
  const isCertified = sans.includes(old) || serving.some(({ address }) => address === old);
  const former = await effectOn(old);
  if (isCertified && !former.isAll) return;
  const why = former.isAll ? describe(old, former.lost) : "is not in cluster.api.sans";
  warn(
    `existing kubeconfigs stop working: their endpoint ${old} ${why}`,
    `The new endpoint is ${endpoint}. After the up, export the kubeconfig again: ${EXPORT}`,
  );
}

const controllersIn = (members: Inputs["members"]): Controller[] =>
  namedMembers({ members }).filter(({ role }) => isController(role));

function lossesOf({ pool }: Context, wanted: Inputs, before: Inputs): Loss[] {
  const now = controllersIn(wanted.members);
  return controllersIn(membersOfLastUpdate(wanted, before)).flatMap((old): Loss[] => {
    const holder = now.find(({ address }) => address === old.address);
    if (holder !== undefined) {
      // If all controllers stop, no other endpoint helps. The plan announces that outage.
      const hasOther = now.some(({ running }) => running !== false);
      const stops = holder.running === false && old.running !== false;
      return stops && hasOther ? [{ ...old, event: "stops" }] : [];
    }
    if (pool.closed(old.host) === "forgotten") {
      return [{ ...old, event: "is lost with its hypervisor" }];
    }
    return [
      { ...old, event: nameList(now).includes(old.name) ? "gets another address" : "leaves" },
    ];
  });
}

/** `is the address of kc1, which leaves` */
function describe(endpoint: string, lost: readonly Loss[]): string {
  const verb = isIP(endpoint) === 0 ? "resolves to" : "is";
  return `${verb} ${list(lost.map(({ name, event }) => `the address of ${name}, which ${event}`))}`;
}

/**
 * Refuses a new virtual IP that a device in the LAN has. `exists`: the cluster has been created.
 * Without `before`, it may have the address already.
 */
export async function refuseUsedVirtualIp(
  context: Context,
  { virtualIp, addressCheck, members, caFingerprint }: Inputs,
  before: Inputs | undefined,
  exists: boolean,
): Promise<void> {
  if (virtualIp === undefined || [before?.virtualIp, before?.endpoint].includes(virtualIp)) return;
  if (before === undefined && (exists || caFingerprint !== undefined)) return;
  const host = Object.values(members).find(
    (member) => isController(member.role) && context.pool.closed(member.host) === undefined,
  )?.host;
  if (host === undefined) return;
  const question = { subject: "the cluster", key: "api.virtualIp", address: virtualIp, mac: "" };
  await refuseUsedLanAddress(context, { host, ...question, mode: addressCheck });
}
