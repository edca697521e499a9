/**
 * Finds the stack for `copy up`, which leases a temporary cluster of the site to a holder, such as
 * a pull request. Requires the holder's lock.
 *
 * An example: `copies.count` is 3, and `pr-17` has no temporary cluster. `dev-1` exists, so it is
 * in use. `dev-2` has no stack, but a host still has its VMs, with an expired lease. So `pr-17`
 * takes `dev-2`, and erases these leftovers. Its next `copy up` only renews the lease.
 */
import { z } from "zod";
import { runGit } from "../../base/git";
import { sha256 } from "../../base/hash";
import { printableShellWord } from "../../base/shell";
import { ownProjectCommand, pulumiCommand, pulumiProjectCommand } from "../../contract/commands";
import { temporaryStackName } from "../contract/stackNames";
import { fromJson } from "../../contract/json";
import type { StackObjects } from "../../provider/commands/erase";
import { removeTemporaryCluster } from "./remove";
import { Locked } from "../../commands/lock/backend";
import { CliError, EXIT } from "../../commands/terminal/errors";
import { eraseHeldCluster, withTemporaryHosts } from "./erase";
import type { TemporaryClusterRun } from "./erase";
import { STALE_LOCK_REMEDY } from "./leases";
import type { Held, TemporaryLease, TemporaryStack } from "./leases";

/** Extends the lease. Empties the cluster first if an `up` cannot continue from what it has. */
export async function renewTemporaryLease(
  run: TemporaryClusterRun,
  own: Held,
  lease: TemporaryLease,
  checkout: string,
): Promise<Held> {
  const { removing, commit } = own.lease;
  if (removing === true || (await isHistoryRewritten(checkout, commit, lease.commit))) {
    const why = removing ? "its removal has begun" : "its commit is no longer in the history";
    run.terminal.note(`${own.stack} is built anew: ${why}`);
    await eraseHeldCluster(run, own, { keepsNumber: true });
  }
  const temporary = { ...own, lease };
  await run.leases.write(temporary);
  return temporary;
}

/**
 * Gives the holder the lowest free number. It starts again if a temporary cluster was removed
 * meanwhile, and otherwise throws with the reason why each number is taken. `used`: the stacks that
 * are known to exist.
 */
export async function leaseFreeCluster(
  run: TemporaryClusterRun,
  count: number,
  used: string[],
  lease: TemporaryLease,
): Promise<Held> {
  const { leases, terminal } = run;
  const obstacles = new Map<string, string>();
  for (let number = 1; number <= count; number++) {
    const stack = temporaryStackName({ of: leases.backend.base, number });
    if (used.includes(stack)) continue;
    const temporary: Held = { stack, number, lease };
    const obstacle = await take(run, temporary).catch((error: unknown) => {
      if (error instanceof Locked) return `${error.message}. ${STALE_LOCK_REMEDY}`;
      throw error;
    });
    if (obstacle === undefined) {
      for (const text of obstacles.values()) terminal.note(text);
      return temporary;
    }
    obstacles.set(stack, obstacle);
  }
  const all = await leases.all();
  const stillUsed = used.filter((stack) => all.some((one) => one.stack === stack));
  if (stillUsed.length < used.length) return leaseFreeCluster(run, count, stillUsed, lease);
  for (const one of all) obstacles.set(one.stack, describeLeaseHolder(one));
  throw new CliError(
    [`no temporary cluster of ${leases.backend.base} is free`, ...obstacles.values()].join("\n  "),
    EXIT.failed,
    `Wait, raise copies.count, or run: ${leases.command("down", "HOLDER")}`,
  );
}

/**
 * Tries to take one number, and erases what an earlier temporary cluster with it has left on the
 * hosts, so that the holder inherits no data. Returns the reason if the number is not free, and
 * undefined on success.
 */
async function take(run: TemporaryClusterRun, temporary: Held): Promise<string | undefined> {
  const { stack, lease } = temporary;
  const leftovers = await withTemporaryHosts(run, stack, (hosts, name) => hosts.objectsOf(name));
  const [obstacle] = leftovers.flatMap((one) => whyLeftoversMustStay(one, temporary) ?? []);
  if (obstacle !== undefined) return `${stack}: ${obstacle}`;
  // With this mark, no `up` resumes the leftovers, also after a crash.
  const first: Held =
    leftovers.length === 0 ? temporary : { ...temporary, lease: { ...lease, removing: true } };
  if (!(await run.leases.take(first))) return `${stack}: another caller has just taken it`;
  if (leftovers.length === 0) return undefined;
  run.terminal.note(`${stack}: erasing what an earlier temporary cluster has left on the hosts`);
  await withTemporaryHosts(run, stack, (hosts, name) => removeTemporaryCluster(hosts, name));
  await run.leases.write(temporary);
  return undefined;
}

/**
 * Tells why objects on a host must not be erased, although this backend has no stack for them:
 * their owner may use another backend. Undefined if they are of a temporary cluster whose lease has
 * expired or is this holder's.
 */
export function whyLeftoversMustStay(
  leftovers: Omit<StackObjects, "machineId">,
  { stack, lease: { holder } }: Held,
): string | undefined {
  const { host, hasLease, paths, lease } = leftovers;
  if (!hasLease)
    return `${host} has objects of a permanent stack of this name: ${paths.join(", ")}`;
  const fields = leftovers.holderSha256 === undefined ? parseOldLease(lease) : leftovers;
  const end = Date.parse(fields.expires ?? "");
  if (Number.isNaN(end)) {
    const remedy =
      `${pulumiProjectCommand(`stack init ${stack}`)}, ` +
      `and ${ownProjectCommand(`purge ${stack} --stack ${stack}`)}`;
    return `${host} has it without a holder. If no other backend has this stack, run ${remedy}`;
  }
  if (end <= Date.now() || fields.holderSha256 === sha256(holder)) return undefined;
  return `${host} has it as ${lease}; until then, only that holder can take it`;
}

/**
 * Reads the holder and the expiry from a lease that release 0.7.0 wrote on a host. It stored only
 * this sentence, with the first 200 characters of the holder.
 */
function parseOldLease(lease: string): Pick<StackObjects, "holderSha256" | "expires"> {
  const [, quoted, expires] = /^held by (.*) until (\S+)$/.exec(lease) ?? [];
  const holder = fromJson(z.string(), quoted);
  return { holderSha256: holder === undefined ? undefined : sha256(holder), expires };
}

/** One line: who holds the cluster until when, or how to remove a stack without a holder. */
export function describeLeaseHolder({ stack, lease }: TemporaryStack): string {
  if (lease !== undefined)
    return `${stack}: held by ${printableShellWord(lease.holder)} until ${lease.expires}`;
  const remedy = pulumiCommand("destroy", "--remove", stack);
  return `${stack}: a stack without a holder. If nobody needs it, run: ${remedy}`;
}

/**
 * Asks Git a question. Undefined if it fails, because temporary clusters also work without a
 * repository.
 */
async function git(cwd: string, ...args: string[]): Promise<string | undefined> {
  const result = await runGit(cwd, args).catch(() => undefined);
  return result?.code === 0 ? result.stdout.trim() : undefined;
}

/** The commit of the checkout. The lease records it, so that a rewritten history is noticed. */
export const gitHeadCommit = (checkout: string) => git(checkout, "rev-parse", "--verify", "HEAD");

/**
 * Whether the commit `before` has left the history of `now`, as after a rebase. The temporary
 * cluster must then be built anew, because `up` never pushes by force. False for a shallow clone,
 * which cannot tell. Throws if Git cannot read the history.
 */
export async function isHistoryRewritten(checkout: string, before?: string, now?: string) {
  if (before === undefined || now === undefined || before === now) return false;
  if ((await git(checkout, "rev-parse", "--is-shallow-repository")) !== "false") return false;
  const holds = async (...args: string[]): Promise<boolean> => {
    const { code, stderr } = await runGit(checkout, args);
    // Git also exits with 1 for an object that it cannot read, but then it says so.
    if (code === 0 || (code === 1 && !/^(error|fatal):/m.test(stderr))) return code === 0;
    const what = `cannot tell whether ${before} is still in the history: ${stderr.trim()}`;
    throw new CliError(what, EXIT.failed, "Repair the checkout, or clone it again.");
  };
  const isKnown = await holds("rev-parse", "--verify", "--quiet", `${before}^{commit}`);
  return !isKnown || !(await holds("merge-base", "--is-ancestor", before, now));
}
