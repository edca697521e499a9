/**
 * Finds Pulumi's lock on a stack. No command of Pulumi shows a lock without taking it, so this
 * reads the backend, if that is a directory. It only advises: Pulumi itself enforces the lock.
 */
import { readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../../base/files";
import { unlessThrown } from "../../contract/errors";
import { fromJson } from "../../contract/json";
import { CliError, EXIT } from "../terminal/errors";
import { bareStackName } from "../terminal/target";
import type { StackFlags } from "../terminal/target";
import { STACK_LOCK_REMEDY } from "./access";
import { readProjectName } from "./config";
import { readBackendUrl } from "./stacks";

const lockSchema = z.object({ pid: z.number(), username: z.string(), hostname: z.string() });

/**
 * `me@desk (pid 7)`. Undefined without a lock, and if the backend does not show it. Rejects if
 * Pulumi does not name its backend.
 */
export async function findStackLockHolder(flags: StackFlags): Promise<string | undefined> {
  const locks = await findLockDirectory(flags);
  if (locks === undefined) return undefined;
  const [lock] = (unlessThrown(() => readdirSync(locks)) ?? []).flatMap(
    (name) => fromJson(lockSchema, tryReadFile(join(locks, name)) ?? "") ?? [],
  );
  return lock && `${lock.username}@${lock.hostname} (pid ${lock.pid})`;
}

/** Throws if Pulumi is known to refuse the run, so that no plan and no question precede that. */
export async function refuseLockedStack(flags: StackFlags): Promise<void> {
  const holder = await findStackLockHolder(flags).catch(() => undefined);
  if (holder === undefined) return;
  throw new CliError(`the stack is currently locked by ${holder}`, EXIT.failed, STACK_LOCK_REMEDY);
}

async function findLockDirectory({ directory, stack }: StackFlags): Promise<string | undefined> {
  const project = unlessThrown(() => readProjectName(directory));
  if (project === undefined) return undefined;
  const url = process.env["PULUMI_BACKEND_URL"] || (await readBackendUrl(directory));
  const path = /^file:\/\/([^?]*)/.exec(url)?.[1]?.replace(/^~/, () => homedir());
  if (path === undefined) return undefined;
  return resolve(directory, path, ".pulumi/locks/organization", project, bareStackName(stack));
}
