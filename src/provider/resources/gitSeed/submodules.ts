/**
 * The submodules of the site's repository on the Git server. A site can move a submodule to any
 * commit, also back. So each commit gets a branch of its own, and nothing is pushed by force.
 */
import { join } from "node:path";
import type { Inputs, PushedSubmodule } from "../../../contract/resources/gitSeed";
import { ScratchRepo, checkoutRoot } from "../../../clients/git/commits";
import type { ServerBranch } from "../../../clients/git/commits";
import { parseRepositoryName } from "../../../clients/git/gitServer";
import type { GitServer } from "../../../clients/git/gitServer";
import type { Context } from "../../lifecycle/resource";
import { branchHead } from "./server";

function destinationOf(server: GitServer, { repository, commit }: PushedSubmodule): ServerBranch {
  return { server, repository: parseRepositoryName(repository), branch: `pinned/${commit}` };
}

/** Whether the server has what belongs to the branch: the submodules, and the webhook. */
export async function isGitSeedComplete(server: GitServer, wanted: Inputs): Promise<boolean> {
  const { submodules = [], repository, webhook } = wanted;
  for (const submodule of submodules) {
    if ((await branchHead(destinationOf(server, submodule))) === "") return false;
  }
  if (webhook === undefined) return true;
  return (await server.webhooks(parseRepositoryName(repository), webhook.url)).length > 0;
}

/** The path of each submodule -> the commits that its branches on the server point to. */
export async function readSubmoduleHeads(
  server: GitServer,
  { submodules = [] }: Inputs,
): Promise<Map<string, string[]>> {
  const byPath = new Map<string, string[]>();
  for (const { path, repository } of submodules) {
    const heads = await server.heads(parseRepositoryName(repository));
    byPath.set(path, [...(heads?.values() ?? [])]);
  }
  return byPath;
}

/** Creates the repository of each submodule, and pushes its commit unless its branch exists. */
export async function pushSubmodules(
  context: Context,
  { directory, submodules = [], isPublic }: Inputs,
  server: GitServer,
): Promise<void> {
  for (const submodule of submodules) {
    const to = destinationOf(server, submodule);
    await server.ensureRepository(to.repository, to.branch, isPublic);
    if ((await branchHead(to)) !== "") continue;
    const { path, commit } = submodule;
    const source = { directory: join(await checkoutRoot(directory), path), commit };
    await ScratchRepo.with(context, source, server.account, (commits) => commits.push(context, to));
  }
}
