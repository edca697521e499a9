/** The addresses of Services in a site that gets the tree: its range, and one for the first app. */
import { networkOf } from "../../../contract/ip";
import { rangeText } from "../../../contract/loadBalancer";
import { isWorker } from "../../../contract/names";
import type { SiteModel, VmModel } from "../../../site/model";
import { freeAddresses } from "../freeAddresses";
import type { Lan } from "../freeAddresses";
import type { Host } from "../hosts";
import { formatAddress, isPublic } from "../lan";
import { NO_RANGE, takenAddresses } from "../plan";
import type { Plan } from "../plan";
import { servicesLine } from "../report";
import type { Request } from "../request";
import { servicesWanted } from "../serviceRange";
import { editedSite, insert } from "../siteText";
import type { Tree } from "./tree";

/** The setting with the address of gitops/apps/hello.yaml. */
const APP_ADDRESS = "HELLO_IP";

export interface Services {
  siteText: string;
  summary: string[];
  notes: string[];
}

/** Adds a range for Services, and the address of the first app, unless the site has them. */
export async function servicesOf(
  plan: Plan,
  hosts: readonly Host[],
  request: Request,
  { hasApp, outdated }: Tree,
): Promise<Services> {
  const without = (...notes: string[]): Services => ({
    siteText: plan.siteText,
    summary: [],
    notes,
  });
  const stated = plan.model.cluster?.loadBalancer;
  const lan = lanOfWorkers(plan.model, hosts);
  if (stated === undefined && (lan === undefined || request.site === undefined)) return without();
  if (outdated.length > 0) {
    return without(
      `Services get no address in the LAN, because your ${outdated.join(" and ")} stays as it ` +
        'is. Follow "Addresses for Services" in ' +
        "node_modules/pulumi-microvm/templates/site/gitops/README.md.",
    );
  }
  const range = stated?.range ?? (lan ? await freeRange(lan, plan, hosts, request) : []);
  if (range.length === 0) return without(NO_RANGE);

  const fixed = stated?.addresses ?? {};
  // Cilium assigns the first addresses first, so a Service that exists hardly has the last one.
  const address = fixed[APP_ADDRESS] ?? range.findLast((ip) => !Object.values(fixed).includes(ip));
  const isFixed = hasApp && address !== undefined;
  const addresses = isFixed && fixed[APP_ADDRESS] === undefined ? { [APP_ADDRESS]: address } : {};
  const siteText = editedSite(plan.siteText, (text) => {
    const key = stated ? {} : { loadBalancer: { range: rangeText(range) } };
    const withRange = insert(text, ["cluster"], key);
    return insert(withRange, ["cluster", "loadBalancer", "addresses"], addresses);
  });
  const isUnasked = stated === undefined && lan !== undefined && lan.link === undefined;
  return {
    siteText,
    summary: stated ? [] : [servicesLine(range, plan.model.copies)],
    notes: isUnasked
      ? [`No host is in ${lan.network} yet. Make sure that ${rangeText(range)} is free.`]
      : [],
  };
}

async function freeRange(
  lan: Lan,
  { siteText: text, model }: Plan,
  hosts: readonly Host[],
  { range, otherSites }: Request,
): Promise<string[]> {
  // The neighbours in a public network may belong to others.
  if (range === undefined && isPublic(lan.network)) return [];
  const { copies } = model;
  const taken = takenAddresses([{ text, model }, ...otherSites]);
  const wanted = { machines: 0, services: servicesWanted(copies?.count) };
  return (await freeAddresses(lan, wanted, { hosts, range, taken, copies })).services;
}

const networkOfVm = ({ ip, prefixLength }: VmModel): string => networkOf(`${ip}/${prefixLength}`);

/** Undefined unless all workers are in one network in which ARP reaches them. */
function lanOfWorkers({ vms }: SiteModel, hosts: readonly Host[]): Lan | undefined {
  const workers = vms.filter(({ role }) => isWorker(role));
  const isBridged = ({ card }: VmModel): boolean =>
    !["nat", "routed"].includes(card?.network?.kind ?? "");
  if (!workers.every(isBridged) || new Set(workers.map(networkOfVm)).size !== 1) return undefined;
  const lans = workers.flatMap((worker): Lan[] => {
    const asker = hosts.find(({ name }) => name === worker.hypervisor);
    if (asker === undefined) return [];
    const network = networkOfVm(worker);
    const { links } = asker.facts;
    const link =
      links.find(({ addresses }) =>
        addresses.some((one) => networkOf(formatAddress(one)) === network),
      ) ?? links.find(({ name }) => name === (worker.card?.network?.bridge ?? asker.uplink.bridge));
    const address = { ip: worker.ip, prefixLength: worker.prefixLength, isDynamic: false };
    return [{ network, address, asker, link: link?.name, peers: [] }];
  });
  return lans.find(({ link }) => link !== undefined) ?? lans[0];
}
