/** Logs in to the hosts, reads them, and tells those of the site from new ones. */
import { NEW_HOST_KEY_REMEDY } from "../../../base/remedies";
import { sshFingerprint, sshKeyBlob } from "../../../clients/ssh/hostKey";
import { isUsableIp, isIPv4Network } from "../../../contract/ip";
import type { HypervisorModel, SshEndpoint } from "../../../site/model";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import { askYesNo, ask } from "../../terminal/question";
import type { Terminal } from "../../terminal/terminal";
import { parseSurveyFacts } from "./facts";
import { chooseHostName, requireUsableHost, requireManageableHost } from "./hosts";
import type { NewHost } from "./hosts";
import { withoutPortForward } from "./inventory/machines";
import type { InventoryVm } from "./inventory/machines";
import { assignUplinks, formatCidr, parseIPv4Range } from "./lan";
import { natUplink } from "./nat";
import { entriesWithHostKey } from "./otherSites";
import { readTenancies, isUsedByOtherStacks } from "./otherStacks";
import type { InitArgs } from "./request";
import { resolveHop, runSurvey } from "./ssh";
import type { Hop } from "./ssh";

export interface KnownAndNewHosts {
  /** The site already has them: a previous run has written it. */
  known: NewHost[];
  fresh: NewHost[];
}

/** Logs in to each host, checks it, and gives it a name and an uplink. */
export async function surveyHosts(
  terminal: Terminal,
  destinations: readonly string[],
  request: InitArgs,
  scratch: string,
  listed: readonly InventoryVm[] = [],
): Promise<KnownAndNewHosts> {
  const { flags, site, range, otherSites, recipe } = request;
  const stated = site?.model.hypervisors ?? [];
  const ofOthers = otherSites.flatMap(({ model }) => model?.hypervisors ?? []);
  const pinned = [...stated, ...ofOthers].flatMap(({ endpoint }) => keysOf(endpoint));
  const confirm = keyConfirmation([...(flags.hostKey ?? []), ...pinned]);
  const hops: Hop[] = [];
  // One after another, because each may ask a question.
  for (const destination of destinations) {
    const hop = await resolveHop(destination, { scratch, confirm });
    requireDistinct(hop, hops, stated);
    hops.push(hop);
  }
  const inSite = (hop: Hop) => stated.find(({ endpoint }) => endpoint.hostKey === hop.hostKey);
  const added = hops.filter((hop) => inSite(hop) === undefined);
  if (site !== undefined && flags.add !== true && added.length > 0) {
    const missing = added.map((hop) => hop.destination).join(", ");
    failUsage(
      `${request.siteFile} already exists, without ${missing}`,
      `${listed.length === 0 ? "Pass --add to extend it. " : ""}For another site, use ` +
        "-C DIRECTORY or -s STACK.",
    );
  }

  const answers = await terminal.during("reading the hosts", () =>
    Promise.all(
      hops.map(async (hop) => ({
        hop,
        facts: parseSurveyFacts(await runSurvey(hop, { interface: "", ask: "" })),
      })),
    ),
  );
  const names = [...stated, ...(site?.model.vms ?? []), ...listed].map(({ name }) => name);
  const named = answers.map(({ hop, facts }) => {
    requireUsableHost(hop, facts);
    // The files in hosts/ and hypervisors/ serve all stacks, so a name means one machine.
    const usual = entriesWithHostKey(otherSites, hop.hostKey).map(({ entry }) => entry.name);
    const name =
      inSite(hop)?.name ??
      usual.find((one) => !names.includes(one)) ??
      chooseHostName(facts.hostName, [...names, ...ofOthers.map((one) => one.name)]);
    names.push(name);
    return {
      name,
      hop,
      recipe,
      facts: { ...facts, tenancies: readTenancies(hop, facts, request) },
    };
  });
  const known = named.flatMap((host) => {
    const entry = inSite(host.hop);
    return entry === undefined ? [] : asInSite(host, entry);
  });
  const others = named.filter(({ hop }) => added.includes(hop));
  const fresh =
    listed.length === 0
      ? assignUplinks(others, range, site?.text).map((host) => withUsualBridge(host, request))
      : others.flatMap((host) => assignUplinks([host], range ?? lanOfVms(host, listed)));
  if (flags.manageSystem === true) {
    for (const host of fresh.filter((one) => !isUsedByOtherStacks(one))) {
      host.facts.stateVersion ??= flags.stateVersion;
      if (process.stdin.isTTY && flags.yes !== true)
        host.facts.stateVersion ??= await askStateVersion(host.name);
      requireManageableHost(host);
    }
  }
  return { known, fresh };
}

/** The bridge that another site states for the same address may not exist yet. */
function withUsualBridge(host: NewHost, { otherSites }: InitArgs): NewHost {
  const { hop, uplink } = host;
  const usual = entriesWithHostKey(otherSites, hop.hostKey).find(
    ({ entry }) => entry.lacksLan !== true && entry.hostIp === formatCidr(uplink.address),
  );
  if (usual === undefined || uplink.nat !== undefined) return host;
  return { ...host, uplink: { ...uplink, bridge: usual.entry.bridge } };
}

/** VMs that exist show which LAN of their host is theirs. It may also be a public one. */
function lanOfVms({ hop, facts }: Omit<NewHost, "uplink">, listed: readonly InventoryVm[]) {
  const networks = facts.links
    .flatMap(({ addresses }) => addresses)
    .map(formatCidr)
    .filter(isIPv4Network);
  const ip = listed
    .filter(({ destination }) => destination === hop.destination)
    .map(withoutPortForward)
    .map(({ address = "" }) => address)
    .find((one) => networks.some((network) => isUsableIp(network, one)));
  return ip === undefined ? undefined : parseIPv4Range(`${ip}-${ip}`);
}

function asInSite(host: Omit<NewHost, "uplink">, entry: HypervisorModel): NewHost[] {
  const { hostIp, bridge, lacksLan, networks } = entry;
  if (lacksLan === true || hostIp === "") {
    const uplink = natUplink(host.facts, "");
    return uplink === undefined
      ? []
      : [{ ...host, uplink: { ...uplink, bridge: networks?.[0]?.bridge ?? bridge } }];
  }
  const [ip = ""] = hostIp.split("/");
  return assignUplinks([host], parseIPv4Range(`${ip}-${ip}`)).map((one) => ({
    ...one,
    uplink: { ...one.uplink, bridge },
  }));
}

const keysOf = ({ hostKey, jump }: SshEndpoint): string[] => [
  sshFingerprint(sshKeyBlob(hostKey)),
  ...(jump === undefined ? [] : keysOf(jump)),
];

function requireDistinct(hop: Hop, seen: readonly Hop[], stated: readonly HypervisorModel[]): void {
  const twin = seen.find(({ hostKey }) => hostKey === hop.hostKey);
  if (twin !== undefined) {
    failUsage(
      `${twin.destination} and ${hop.destination} have the same host key`,
      "Name each host once. If one is a clone of the other, give it new host keys and a " +
        "new /etc/machine-id.",
    );
  }
  const changed = stated.find(
    ({ endpoint: { address, port, hostKey, jump } }) =>
      address === hop.address &&
      port === hop.port &&
      jump?.address === hop.jump?.address &&
      hostKey !== hop.hostKey,
  );
  if (changed === undefined) return;
  throw new CliError(
    `${hop.destination}: the site pins another host key for it, as ${changed.name}`,
    EXIT.failed,
    `Compare the key on its console, and set it as hostKey in the site.\n  ${NEW_HOST_KEY_REMEDY}`,
  );
}

/** A flag can answer this, like each question of init. */
async function askStateVersion(host: string): Promise<string | undefined> {
  const question = `What is system.stateVersion in the configuration of ${host}? `;
  return /\d\d\.\d\d/.exec(await ask(question, "Pass --state-version."))?.[0];
}

/** `trusted`: fingerprints. `--yes` is no answer to this question. */
function keyConfirmation(trusted: readonly string[]) {
  const accepted = new Set(trusted);
  return async (destination: string, hostKey: string): Promise<void> => {
    const shown = sshFingerprint(sshKeyBlob(hostKey));
    if (accepted.has(shown)) return;
    const type = /ed25519|ecdsa|rsa/.exec(hostKey)?.[0] ?? "";
    const what = `${destination}: known_hosts lacks its host key ${shown}`;
    const file = `/etc/ssh/ssh_host_${type}_key.pub`;
    const compare = `Compare it on the host's console: ssh-keygen -lf ${file}`;
    const remedy = `${compare}\n  If it is the same, pass: --host-key ${shown}`;
    const isTrusted =
      process.stdin.isTTY &&
      (await askYesNo(`${what}\n${compare}\nIs it the same?`, remedy, false));
    if (!isTrusted) failUsage(what, remedy);
    accepted.add(shown);
  };
}
