/**
 * The submodules of the site's repository on the Git server. A site can move a submodule to any
 * commit, also back. So each commit gets a branch of its own, and nothing is pushed by force.
 */
import { join } from "node:path";
import type { Inputs, Submodule } from "../../../contract/resources/gitSeed";
import { Commits, checkoutOf } from "../../../clients/git/commits";
import type { Destination } from "../../../clients/git/commits";
import { repositoryOf } from "../../../clients/git/gitServer";
import type { GitServer } from "../../../clients/git/gitServer";
import type { Context } from "../../lifecycle/resource";
import { headOf } from "./server";

function destinationOf(server: GitServer, { repository, commit }: Submodule): Destination {
  return { server, repository: repositoryOf(repository), branch: `pinned/${commit}` };
}

/** Whether the server has what belongs to the branch: the submodules, and the webhook. */
export async function isComplete(server: GitServer, wanted: Inputs): Promise<boolean> {
  const { submodules = [], repository, webhook } = wanted;
  for (const submodule of submodules) {
    if ((await headOf(destinationOf(server, submodule))) === "") return false;
  }
  if (webhook === undefined) return true;
  return (await server.webhooks(repositoryOf(repository), webhook.url)).length > 0;
}

export async function pushSubmodules(
  context: Context,
  { directory, submodules = [], isPublic }: Inputs,
  server: GitServer,
): Promise<void> {
  for (const submodule of submodules) {
    const to = destinationOf(server, submodule);
    await server.ensureRepository(to.repository, to.branch, isPublic);
    if ((await headOf(to)) !== "") continue;
    const { path, commit } = submodule;
    const source = { directory: join(await checkoutOf(directory), path), commit };
    await Commits.with(context, source, server.account, (commits) => commits.push(context, to));
  }
}
