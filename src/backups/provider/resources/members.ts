/**
 * Brings the files of files.ts to the members. Their hosts write them into the /etc shares, so a
 * stopped member gets them too. The probe of a host tells who has them, at no further cost.
 */
import { Readable } from "node:stream";
import { ignoreUnreachable } from "../../../base/errors";
import { sha256 } from "../../../base/hash";
import { stackOwnership } from "../../../base/ownership";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { contactableHosts } from "../../../observation/guests";
import type { Context } from "../../../provider/lifecycle/resource";
import { digestAgentFiles } from "./files";
import type { AgentFiles } from "./files";

/** The VMs of one host that differ. */
interface Differences {
  /** Members that lack a file, or have another one. */
  outdated: string[];
  /** VMs of the stack that have files, and should have none. */
  others: string[];
}

const membersOn = ({ pool }: Context, host: string): string[] =>
  Object.entries(pool.config.cluster?.members ?? {})
    .filter(([, member]) => pool.nameOf(member.host) === host)
    .map(([name]) => name);

export const listMembersInMaintenance = (context: Context): string[] =>
  context.pool
    .names()
    .filter((host) => context.pool.closed(host) === "in maintenance")
    .flatMap((host) => membersOn(context, host));

const isOurs = (context: Context, { records }: HostFacts, vm: string): boolean =>
  stackOwnership(records.get(`vms/${vm}`), context) === "owned";

/** Without `files`, no VM should have any. */
function compare(
  context: Context,
  host: string,
  facts: HostFacts,
  files: AgentFiles | undefined,
): Differences {
  const members = files ? membersOn(context, host) : [];
  const parts = files ? [...Object.keys(files), digestAgentFiles(files)] : [];
  const hasAll = (vm: string): boolean =>
    parts.every((part) => facts.vms.get(vm)?.agentParts?.includes(part));
  return {
    outdated: members.filter((vm) => !hasAll(vm)),
    others: [...facts.vms]
      .filter(([vm, { agentParts }]) => agentParts && !members.includes(vm))
      .map(([vm]) => vm)
      .filter((vm) => isOurs(context, facts, vm)),
  };
}

/**
 * The VMs whose files differ, sorted. The members of a host that does not answer stay as they are
 * in `recorded`. The resources of that host report it.
 */
export async function findOutdatedVms(
  context: Context,
  files: AgentFiles,
  recorded: readonly string[],
): Promise<string[]> {
  const found = await Promise.all(
    contactableHosts(context).map(async (host) => {
      const facts = await context.pool.get(host).read(context).catch(ignoreUnreachable);
      if (!facts) return membersOn(context, host).filter((vm) => recorded.includes(vm));
      const { outdated, others } = compare(context, host, facts, files);
      return [...outdated, ...others];
    }),
  );
  return [...new Set(found.flat())].sort();
}

/** Without `files`, it removes them. A host that fails does not keep the others from theirs. */
export async function deliverAgentFiles(
  context: Context,
  files: AgentFiles | undefined,
): Promise<void> {
  const deliveries = contactableHosts(context).map((host) => deliverTo(context, host, files));
  await Promise.allSettled(deliveries);
  await Promise.all(deliveries);
}

const toBase64 = (text = ""): string => Buffer.from(text).toString("base64");

async function deliverTo(
  context: Context,
  name: string,
  files: AgentFiles | undefined,
): Promise<void> {
  const host = context.pool.get(name);
  const reading = host.read(context);
  const hasMembers = membersOn(context, name).length > 0;
  const facts = await (hasMembers ? reading : reading.catch(ignoreUnreachable));
  if (!facts) return;
  const { outdated, others } = compare(context, name, facts, files);
  const members = outdated.filter((vm) => isOurs(context, facts, vm));
  if (members.length === 0 && others.length === 0) return;
  // A host without a member gets no key.
  const sent = members.length > 0 ? files : undefined;
  const agent = sent?.["agent.js"] ?? "";
  const parameters = {
    operation: "backups",
    members: members.join(" "),
    others: others.join(" "),
    settings: toBase64(sent?.["settings.json"]),
    keys: toBase64(sent?.["keys.sh"]),
    agent: sha256(agent),
    digest: sent ? digestAgentFiles(sent) : "",
  };
  try {
    await host.transfer(context, "agent-write", parameters, { input: Readable.from([agent]) });
  } finally {
    host.forgetFacts();
  }
}
