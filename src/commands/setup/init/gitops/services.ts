/** The addresses of Services in a site that gets the tree: its range, and one for the first app. */
import { ipNetwork } from "../../../../contract/ip";
import { rangeText } from "../../../../contract/loadBalancer";
import { isWorker } from "../../../../contract/names";
import type { SiteModel, VmModel } from "../../../../site/model";
import { siteTraits } from "../../../../site/traits";
import { findFreeAddresses } from "../freeAddresses";
import type { LanToScan } from "../freeAddresses";
import type { NewHost } from "../hosts";
import { formatCidr, isPublicNetwork } from "../lan";
import { NO_RANGE, takenAddresses } from "../plan";
import type { InitPlan } from "../plan";
import { recipeOfSite } from "../recipe";
import { serviceRangeLine } from "../report";
import type { InitArgs } from "../request";
import { editSiteText, insertYamlEntries } from "../siteText";
import type { GitOpsTreeFiles } from "./tree";

/** The setting with the address of gitops/apps/hello.yaml. */
const APP_ADDRESS = "HELLO_IP";

export interface ServiceAddressEdit {
  siteText: string;
  summary: string[];
  notes: string[];
}

/** Adds a range for Services, and the address of the first app, unless the site has them. */
export async function addServiceAddresses(
  plan: InitPlan,
  hosts: readonly NewHost[],
  request: InitArgs,
  { hasApp }: GitOpsTreeFiles,
): Promise<ServiceAddressEdit> {
  const without = (...notes: string[]): ServiceAddressEdit => ({
    siteText: plan.siteText,
    summary: [],
    notes,
  });
  const stated = plan.model.cluster?.loadBalancer;
  const lan = lanOfWorkers(plan.model, hosts);
  if (stated === undefined && (lan === undefined || request.site === undefined)) return without();
  const range = stated?.range ?? (lan ? await freeRange(lan, plan, hosts, request) : []);
  if (range.length === 0) return without(NO_RANGE);

  const fixed = stated?.addresses ?? {};
  // Cilium assigns the first addresses first, so a Service that exists hardly has the last one.
  const address = fixed[APP_ADDRESS] ?? range.findLast((ip) => !Object.values(fixed).includes(ip));
  const isFixed = hasApp && address !== undefined;
  const addresses = isFixed && fixed[APP_ADDRESS] === undefined ? { [APP_ADDRESS]: address } : {};
  const siteText = editSiteText(plan.siteText, (text) => {
    const key = stated ? {} : { loadBalancer: { range: rangeText(range) } };
    const withRange = insertYamlEntries(text, ["cluster"], key);
    return insertYamlEntries(withRange, ["cluster", "loadBalancer", "addresses"], addresses);
  });
  const isUnasked = stated === undefined && lan !== undefined && lan.link === undefined;
  return {
    siteText,
    summary: stated ? [] : [serviceRangeLine(range, siteTraits(plan.model).spread)],
    notes: isUnasked
      ? [`No host is in ${lan.network} yet. Make sure that ${rangeText(range)} is free.`]
      : [],
  };
}

async function freeRange(
  lan: LanToScan,
  { siteText: text, model }: InitPlan,
  hosts: readonly NewHost[],
  { range, otherSites }: InitArgs,
): Promise<string[]> {
  // The neighbours in a public network may belong to others.
  if (range === undefined && isPublicNetwork(lan.network)) return [];
  const { spread } = siteTraits(model);
  const recipe = recipeOfSite(model);
  const taken = takenAddresses([{ text, model }, ...otherSites]);
  const wanted = { machines: 0, services: recipe.serviceAddressCount };
  return (await findFreeAddresses(lan, wanted, { hosts, range, taken, spread, recipe })).services;
}

const networkOfVm = ({ ip, prefixLength }: VmModel): string => ipNetwork(`${ip}/${prefixLength}`);

/** Undefined unless all workers are in one network in which ARP reaches them. */
function lanOfWorkers({ vms }: SiteModel, hosts: readonly NewHost[]): LanToScan | undefined {
  const workers = vms.filter(({ role }) => isWorker(role));
  const isBridged = ({ card }: VmModel): boolean =>
    !["nat", "routed"].includes(card?.network?.kind ?? "");
  if (!workers.every(isBridged) || new Set(workers.map(networkOfVm)).size !== 1) return undefined;
  const lans = workers.flatMap((worker): LanToScan[] => {
    const asker = hosts.find(({ name }) => name === worker.hypervisor);
    if (asker === undefined) return [];
    const network = networkOfVm(worker);
    const { links } = asker.facts;
    const link =
      links.find(({ addresses }) =>
        addresses.some((one) => ipNetwork(formatCidr(one)) === network),
      ) ?? links.find(({ name }) => name === (worker.card?.network?.bridge ?? asker.uplink.bridge));
    const address = { ip: worker.ip, prefixLength: worker.prefixLength, isDynamic: false };
    return [{ network, address, asker, link: link?.name, peers: [] }];
  });
  return lans.find(({ link }) => link !== undefined) ?? lans[0];
}
