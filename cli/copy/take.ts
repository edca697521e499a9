/** Finds the copy for `copy up`. Requires the holder's lock. */
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { runProgram } from "../../base/process";
import { stackOfCopy } from "../../contract/copies";
import { parseAs } from "../../contract/json";
import type { Remains } from "../../provider/operations";
import { CliError, EXIT } from "../errors";
import { Locked } from "./backend";
import { erase, onHosts } from "./erase";
import type { Run } from "./erase";
import { DELETE_LOCK, word } from "./leases";
import type { Held, Lease, Numbered } from "./leases";

/** Extends the lease. Empties the copy first if an `up` cannot continue from what it has. */
export async function renew(run: Run, own: Held, lease: Lease, checkout: string): Promise<Held> {
  const { removing, commit } = own.lease;
  if (removing === true || (await isRewritten(checkout, commit, lease.commit))) {
    const why = removing ? "its removal has begun" : "its commit is no longer in the history";
    run.terminal.note(`${own.stack} is built anew: ${why}`);
    await erase(run, own, { keepsNumber: true });
  }
  const copy = { ...own, lease };
  await run.leases.write(copy);
  return copy;
}

/** Takes the lowest free number. `used`: the stacks that are known to exist. */
export async function takeFree(
  run: Run,
  count: number,
  used: string[],
  lease: Lease,
): Promise<Held> {
  const { leases, terminal } = run;
  const obstacles = new Map<string, string>();
  for (let number = 1; number <= count; number++) {
    const stack = stackOfCopy({ of: leases.backend.base, number });
    if (used.includes(stack)) continue;
    const copy: Held = { stack, number, lease };
    const obstacle = await take(run, copy).catch((error: unknown) => {
      if (error instanceof Locked) return `${error.message}. ${DELETE_LOCK}`;
      throw error;
    });
    if (obstacle === undefined) {
      for (const text of obstacles.values()) terminal.note(text);
      return copy;
    }
    obstacles.set(stack, obstacle);
  }
  const all = await leases.all();
  const stillUsed = used.filter((stack) => all.some((one) => one.stack === stack));
  if (stillUsed.length < used.length) return takeFree(run, count, stillUsed, lease);
  for (const one of all) obstacles.set(one.stack, describe(one));
  throw new CliError(
    [`no copy of ${leases.backend.base} is free`, ...obstacles.values()].join("\n  "),
    EXIT.failed,
    `Wait, raise copies.count, or run: ${leases.command("down", "HOLDER")}`,
  );
}

/** Returns the reason if the number is not free. */
async function take(run: Run, copy: Held): Promise<string | undefined> {
  const { stack, lease } = copy;
  const remains = await onHosts(run, stack, (hosts, name) => hosts.remainsOf(name));
  const [obstacle] = remains.flatMap((one) => reasonToKeep(one, copy) ?? []);
  if (obstacle !== undefined) return `${stack}: ${obstacle}`;
  // With this mark, no `up` resumes the remains, also after a crash.
  const first: Held =
    remains.length === 0 ? copy : { ...copy, lease: { ...lease, removing: true } };
  if (!(await run.leases.take(first))) return `${stack}: another caller has just taken it`;
  if (remains.length === 0) return undefined;
  run.terminal.note(`${stack}: erasing what an earlier copy has left on the hosts`);
  await onHosts(run, stack, (hosts, name) => hosts.removeCopy(name));
  await run.leases.write(copy);
  return undefined;
}

/** For objects on a host without a stack. Their holder may use another backend. */
export function reasonToKeep(
  remains: Omit<Remains, "machineId">,
  { stack, lease: { holder } }: Held,
): string | undefined {
  const { host, isCopy, paths, lease } = remains;
  if (!isCopy) return `${host} has objects of a lasting stack of this name: ${paths.join(", ")}`;
  const fields = remains.holderSha256 === undefined ? parseOldLease(lease) : remains;
  const end = Date.parse(fields.expires ?? "");
  if (Number.isNaN(end)) {
    const remedy = `pulumi stack init ${stack}, and pulumi-microvm purge ${stack} --stack ${stack}`;
    return `${host} has it without a holder. If no other backend has this stack, run ${remedy}`;
  }
  if (end <= Date.now() || fields.holderSha256 === sha256(holder)) return undefined;
  return `${host} has it as ${lease}; until then, only that holder can take it`;
}

/** 0.7.0 stored only this sentence, with the first 200 characters of the holder. */
function parseOldLease(lease: string): Pick<Remains, "holderSha256" | "expires"> {
  const [, quoted, expires] = /^held by (.*) until (\S+)$/.exec(lease) ?? [];
  const holder = parseAs(z.string(), quoted);
  return { holderSha256: holder === undefined ? undefined : sha256(holder), expires };
}

export function describe({ stack, lease }: Numbered): string {
  if (lease !== undefined) return `${stack}: held by ${word(lease.holder)} until ${lease.expires}`;
  const remedy = `pulumi destroy --remove --stack ${stack}`;
  return `${stack}: a stack without a holder. If nobody needs it, run: ${remedy}`;
}

/** Undefined if Git fails. */
async function git(cwd: string, ...args: string[]): Promise<string | undefined> {
  const result = await runProgram("git", args, { cwd }).catch(() => undefined);
  return result?.code === 0 ? result.stdout.trim() : undefined;
}

export const headOf = (checkout: string) => git(checkout, "rev-parse", "--verify", "HEAD");

/** `up` never pushes by force. A new clone lacks the old commit, and a shallow one cannot tell. */
export async function isRewritten(checkout: string, before?: string, now?: string) {
  if (before === undefined || now === undefined || before === now) return false;
  if ((await git(checkout, "merge-base", "--is-ancestor", before, now)) !== undefined) return false;
  return (await git(checkout, "rev-parse", "--is-shallow-repository")) === "false";
}
