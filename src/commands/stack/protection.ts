/** Reads what the site file and the state of a stack protect: site/protection.ts. */
import { UnconfirmedLoss } from "../../base/errors";
import { NoSiteFile } from "../../base/project";
import type { SiteModel } from "../../site/model";
import { findDeleteProtection } from "../../site/protection";
import type { ProtectedItems } from "../../site/protection";
import { CliError } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { readSiteQuietly } from "./site";
import type { StackState } from "./state";

/**
 * The site, for a command that deletes data. Undefined if the stack has no site file, as with a
 * program that names its own. A file with errors may protect anything, so it is an error.
 */
export async function readSiteIfPresent(
  terminal: Terminal,
  flags: StackFlags,
): Promise<SiteModel | undefined> {
  try {
    return await readSiteQuietly(terminal, flags);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    if (error.cause instanceof NoSiteFile) return undefined;
    const why = "The site file can protect data, so no data is deleted until it can be read.";
    throw new CliError(error.message, error.exitCode, error.remedy ?? why);
  }
}

export function findStackProtection(
  site: SiteModel | undefined,
  { resources, declared = [] }: Pick<StackState, "resources" | "declared">,
): ProtectedItems {
  const isProtected = new Set(declared.filter(({ protect }) => protect).map(({ urn }) => urn));
  const others = declared.filter(({ type }) => !type.startsWith("microvm:"));
  const own = resources.map((one) => ({ ...one, protect: isProtected.has(one.urn) }));
  return findDeleteProtection(site?.vms ?? [], [...own, ...others]);
}

/** Repeats a check after the answer. What it refuses now has changed since the question. */
export async function recheckAfterAnswer(check: () => Promise<void>): Promise<void> {
  await check().catch((error: unknown) => {
    if (!(error instanceof CliError)) throw error;
    throw new UnconfirmedLoss(`since the question: ${error.message}`, error.remedy);
  });
}
