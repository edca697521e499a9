/** What other stacks reserve on a host: by its records, and by this repository's sites. Pure. */
import { z } from "zod";
import { shownPath } from "../../../base/project";
import { parseRecord, refuseNewerRecord } from "../../../base/record";
import { shellWord } from "../../../base/shell";
import { urnPrefixForStack, urnStackPrefix, describeStack } from "../../../base/urn";
import { vmHostWants } from "../../../../components/vmInputs";
import { ownProjectCommand } from "../../../contract/commands";
import type { FaultAndRemedy } from "../../../contract/faults";
import { vmReservationSchema } from "../../../contract/resources/vm";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { vrrpRouterId } from "../../../site/cluster/virtualIp";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import type { Tenancies, Survey } from "./facts";
import type { NewHost } from "./hosts";
import { ipv4sInText } from "./nat";
import { entriesWithHostKey } from "./otherSites";
import { recipeOn } from "./recipe";
import type { InitArgs } from "./request";
import type { Hop } from "./ssh";

type Repository = Pick<InitArgs, "project" | "shortStack" | "otherSites"> &
  Partial<Pick<InitArgs, "recipe">>;

/** An exclusive tenancy has none of these. */
const tenancy = z.object({
  wants: z.array(vmReservationSchema).default([]),
  leaving: z.array(vmReservationSchema).default([]),
  cluster: z.string().optional(),
  serviceAddresses: z.array(z.string()).default([]),
  virtualIp: z.string().optional(),
});

/** Collects what other stacks use on a host. Throws if a record or a site cannot be read. */
export function readTenancies(hop: Hop, facts: Survey, repository: Repository): Tenancies {
  const { project, shortStack, otherSites } = repository;
  requireReadable(hop, facts, repository);
  const further = recipeOn(repository).furtherStacks(shortStack);
  const own = [shortStack, ...further].map((stack) => urnPrefixForStack({ project, stack }));
  const sites = entriesWithHostKey(otherSites, hop.hostKey).map((site) => ({
    ...site,
    urn: urnPrefixForStack({ project, stack: site.stack }),
    vms: site.model.vms.filter(({ hypervisor }) => hypervisor === site.entry.name).map(vmHostWants),
  }));
  const records = [...facts.records].flatMap(([key, text]) => {
    const [kind, name = ""] = key.split("/");
    const record = parseRecord(text);
    return record && !own.includes(urnStackPrefix(record.urn))
      ? [{ ...record, kind, name, text }]
      : [];
  });
  const recordsOf = (...kinds: string[]) => records.filter(({ kind = "" }) => kinds.includes(kind));
  const shared = recordsOf("hosts").map(({ text }) => {
    const { wants, leaving, cluster, ...addresses } = tenancy.parse(JSON.parse(text));
    const left = leaving.filter(({ name }) => facts.records.has(`vms/${name}`));
    return { vms: [...wants, ...left], cluster, addresses };
  });
  const vms = [...shared, ...sites].flatMap((stack) => stack.vms);
  const clusters = otherSites.flatMap(({ model }) => model?.cluster ?? []);
  const exclusive = [
    ...recordsOf("hosts").filter(({ name }) => name === "host"),
    ...sites.filter(({ entry }) => !entry.shared),
  ];
  return {
    stacks: stacksOf([...recordsOf("hosts", "systems"), ...sites]),
    exclusive: stacksOf(exclusive),
    isManaged: recordsOf("systems").length > 0 || sites.some(({ entry }) => entry.system),
    names: [...vms, ...recordsOf("vms", "closures", "shares")].map(({ name }) => name),
    addresses: ipv4sInText(
      JSON.stringify([vms, recordsOf("vms"), shared.map(({ addresses }) => addresses)]),
    ),
    clusters: [
      ...shared.flatMap(({ cluster }) => cluster ?? []),
      ...[...recordsOf("clusters"), ...clusters].map(({ name }) => name),
    ],
    routerIds: clusters.flatMap(({ virtualIp, virtualRouterId }) =>
      virtualIp === undefined ? [] : (virtualRouterId ?? vrrpRouterId(virtualIp.address)),
    ),
    networks: sites.flatMap(({ entry }) => entry.networks ?? []),
    memoryMiB: largest(vms.map(({ name, memoryMiB }) => [name, memoryMiB])),
    diskMiB: largest([
      ...vms.flatMap(({ volumes }) => volumes.map((one) => [one.image, one.sizeMiB] as const)),
      ...recordsOf("volumes").map(
        ({ image = "", bytes = 0 }) => [image, bytes / BYTES_PER_MIB] as const,
      ),
    ]),
  };
}

const stacksOf = (all: readonly { urn: string }[]): string[] => [
  ...new Set(all.map(({ urn }) => describeStack(urn))),
];

/** A site and its records differ until the next `up`. */
const largest = (sizes: (readonly [string, number])[]): Map<string, number> =>
  new Map(sizes.sort(([, a], [, b]) => a - b));

function requireReadable({ destination, hostKey }: Hop, facts: Survey, { otherSites }: Repository) {
  for (const [key, text] of facts.records) {
    const what = `${destination}: /var/lib/pulumi-microvm/${key}.json`;
    refuseNewerRecord(what, text);
    if (!key.startsWith("hosts/")) continue;
    if (parseRecord(text) && tenancy.safeParse(JSON.parse(text)).success) continue;
    const remedy = "Run up in the stack that has written it.";
    throw new CliError(`${what} cannot be read`, EXIT.failed, remedy);
  }
  const faulty = otherSites.find(({ model, text }) => !model && text.includes(hostKey));
  if (faulty === undefined) return;
  failUsage(
    `${faulty.path} also uses ${destination}, but has errors, so its VMs are unknown`,
    `Correct them: ${ownProjectCommand(`validate --site ${shellWord(shownPath(faulty.file))}`)}`,
  );
}

/** Names the hosts that another stack uses exclusively, with the remedy. Undefined if none. */
export function notShared(hosts: readonly NewHost[]): FaultAndRemedy | undefined {
  const owned = hosts.filter(({ facts }) => facts.tenancies.exclusive.length > 0);
  if (owned.length === 0) return undefined;
  const names = owned.map(({ name }) => name).join(", ");
  const stacks = [...new Set(owned.flatMap(({ facts }) => facts.tenancies.exclusive))].join(
    " and ",
  );
  return {
    what: `${stacks} does not share ${names}`,
    remedy: `Set shared: true for ${names} in the site of ${stacks}, and run up there first.`,
  };
}

/** Whether other stacks use the host. A system of this stack would replace what they need. */
export const isUsedByOtherStacks = ({ facts }: Pick<NewHost, "facts">): boolean =>
  facts.tenancies.stacks.length > 0;
