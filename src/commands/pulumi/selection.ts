/** The only place that asks Pulumi which stack is selected. */
import { siteFilesByStack, stacksWithSettings } from "../../base/stackFiles";
import { pulumiProjectCommand } from "../../contract/commands";
import { isLockOrMarker } from "../../contract/lockStacks";
import { unlessThrown } from "../../contract/errors";
import { list } from "../../contract/plural";
import { findStackSiteFile, ownsSiteFile } from "../../site/stack";
import { setAdviceTarget } from "../terminal/advice";
import { CliError, EXIT, errorText } from "../terminal/errors";
import { requirePulumiProject, bareStackName } from "../terminal/target";
import type { StackPlace, StackFlags } from "../terminal/target";
import { PULUMI_NOT_LOGGED_IN } from "./access";
import { pulumiStdout } from "./runner";
import { listStackNames } from "./stacks";

const NOT_SELECTED = /no stack selected/;

/**
 * The stack of the command line, else that of PULUMI_STACK, else the selected one, else the only
 * one. All later advice names it. `needsState`: whether a backend that fails is an error.
 */
export async function resolveStack(
  place: StackPlace,
  { needsState = true } = {},
): Promise<StackFlags> {
  const { directory, stack } = place;
  setAdviceTarget(place);
  const stated = stack || process.env["PULUMI_STACK"];
  const target = { ...place, stack: stated || (await defaultStack(directory, needsState)) };
  setAdviceTarget(target);
  return target;
}

async function defaultStack(directory: string, needsState: boolean): Promise<string> {
  try {
    return await readSelectedStack(directory);
  } catch (error) {
    requirePulumiProject(directory);
    const message = errorText(error);
    if (NOT_SELECTED.test(message)) return onlyStack(directory, await backendStacks(directory));
    // Without a login, the next call of Pulumi fails, and leads to the backend.
    if (needsState && !PULUMI_NOT_LOGGED_IN.test(message)) throw error;
    return onlyStack(directory, []);
  }
}

/** The stack that `pulumi stack select` has chosen for this clone. Throws if there is none. */
export async function readSelectedStack(directory: string): Promise<string> {
  const args = ["stack", "--show-name", "--fully-qualify-stack-names"];
  return withoutDefaultOrganization((await pulumiStdout({ directory }, args)).trim());
}

async function backendStacks(directory: string): Promise<string[]> {
  const names = await listStackNames(directory, { args: ["--fully-qualify-stack-names"] });
  return names.map(withoutDefaultOrganization).filter((name) => !isLockOrMarker(name));
}

/**
 * In Pulumi Cloud, the bare name could be a stack of another organization. Each other backend has
 * only one, which is called `organization`.
 */
const withoutDefaultOrganization = (stack: string): string =>
  stack.replace(/^organization\/[^/]+\//, "");

/**
 * The one stack that the backend and the repository know, apart from derived ones. A stack with
 * settings counts also if this backend lacks it, because the user may mean that one.
 */
function onlyStack(directory: string, ofBackend: readonly string[]): string {
  const names = new Set(ofBackend.map(bareStackName));
  const known = [...ofBackend, ...stacksWithSettings(directory).filter((one) => !names.has(one))];
  const all = known.length > 0 ? known : [...siteFilesByStack(directory).keys()];
  const isDerived = (stack: string): boolean =>
    unlessThrown(() => ownsSiteFile(findStackSiteFile(directory, bareStackName(stack)))) === false;
  const stacks = all.filter((stack) => !isDerived(stack)).sort();
  const [only] = stacks;
  if (only !== undefined && stacks.length === 1) return only;
  throw new CliError(
    `no stack is selected, and the project has ${list(stacks) || "none"}`,
    EXIT.failed,
    `Pass --stack NAME, or run: ${pulumiProjectCommand("stack select NAME")}`,
  );
}
