/** Each stack has one comment of each kind on a pull request, which is updated in place. */
import { z } from "zod";
import type { Forge } from "./api";
import { readMarker } from "./marker";
import type { CommentMarker } from "./marker";
import { isForgeRefusal } from "./request";

/** What comments and issues have in common. */
export const forgePostSchema = z.object({
  body: z.string().nullish(),
  user: z.object({ login: z.string() }).nullish(),
});
const commentSchema = forgePostSchema.extend({ id: z.number() });

export interface PullRequestComment {
  id: number;
  marker: CommentMarker;
}

/** The newest comment about this stack by our own account. */
export async function findStackComment(
  forge: Forge,
  pullRequest: number,
  stack: string,
  key: string | undefined,
  kind: CommentMarker["kind"] = "preview",
): Promise<PullRequestComment | undefined> {
  const account = await forge.account();
  const path = forge.inRepository(`/issues/${pullRequest}/comments`);
  const comments = await forge.list(path, commentSchema);
  return comments
    .filter(({ user }) => user?.login === account)
    .flatMap(({ id, body }): PullRequestComment[] => {
      const marker = readMarker(body ?? "", key);
      return marker?.kind === kind && marker.stack === stack ? [{ id, marker }] : [];
    })
    .sort((a, b) => a.id - b.id)
    .at(-1);
}

/** Updates our comment about this stack on the pull request, or creates one. */
export async function upsertStackComment(
  forge: Forge,
  pullRequest: number,
  stack: string,
  body: string,
  key: string | undefined,
  kind: CommentMarker["kind"] = "preview",
): Promise<"updated" | "created"> {
  const find = (): Promise<PullRequestComment | undefined> =>
    findStackComment(forge, pullRequest, stack, key, kind);
  const found = await find();
  if (found === undefined) {
    const path = forge.inRepository(`/issues/${pullRequest}/comments`);
    await forge.post(path, { body }, async () => (await find()) !== undefined);
    return "created";
  }
  await forge.patch(forge.inRepository(`/issues/comments/${found.id}`), { body });
  return "updated";
}

const pullSchema = z.object({
  number: z.number(),
  merged_at: z.string().nullish(),
  merge_commit_sha: z.string().nullish(),
});

/**
 * The merged pull request that introduced a commit. GitHub lists all pull requests with the commit.
 * Gitea and Forgejo return one.
 */
export async function mergedPullRequest(forge: Forge, commit: string): Promise<number | undefined> {
  const path = forge.inRepository(`/commits/${encodeURIComponent(commit)}`);
  const listed = await forge.list(`${path}/pulls`, pullSchema).catch(ignoreNotFound);
  const pulls =
    listed ?? [(await forge.get(`${path}/pull`, pullSchema).catch(ignoreNotFound)) ?? []].flat();
  const merged = pulls.filter(({ merged_at: at }) => typeof at === "string" && at !== "");
  const exact = merged.find(({ merge_commit_sha: sha }) => sha === commit);
  return (exact ?? merged[0])?.number;
}

function ignoreNotFound(error: unknown): undefined {
  if (!isForgeRefusal(error, 404)) throw error;
}
