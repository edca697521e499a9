/** The newest commit of a branch. */
import { z } from "zod";
import type { Forge } from "./api";

const commitsSchema = z.array(z.object({ sha: z.string() }));

/** GitHub, Gitea and Forgejo list the commits of a branch in the same way, the newest first. */
export async function fetchBranchHead(forge: Forge, branch: string): Promise<string | undefined> {
  const query = new URLSearchParams({ sha: branch, per_page: "1", limit: "1" }).toString();
  const commits = await forge.get(forge.inRepository(`/commits?${query}`), commitsSchema);
  return commits[0]?.sha;
}
