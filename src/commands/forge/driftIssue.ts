/** One issue for the drift of a stack: opened when there is drift, closed when it is gone. */
import { z } from "zod";
import type { Forge } from "./api";
import { forgePostSchema } from "./comments";
import { readMarker } from "./marker";

const issueSchema = forgePostSchema.extend({ number: z.number() });

interface DriftIssue {
  title: string;
  /** With the marker of kind `drift` in its first line. Undefined: there is no drift. */
  body: string | undefined;
}

/** Opens or updates the stack's issue about drift. Without a `body`, it closes the issue. */
export async function writeDriftIssue(
  forge: Forge,
  stack: string,
  { title, body }: DriftIssue,
  key: string | undefined,
): Promise<"opened" | "updated" | "closed" | "nothing"> {
  const open = await findIssues(forge, stack, key);
  if (body === undefined) {
    for (const number of open) {
      // First, so that a later run does not find the issue and repeat the comment.
      await forge.patch(forge.inRepository(`/issues/${number}`), { state: "closed" });
      const comment = { body: "The drift is gone." };
      await forge.post(forge.inRepository(`/issues/${number}/comments`), comment);
    }
    return open.length === 0 ? "nothing" : "closed";
  }
  const [first] = open;
  if (first === undefined) {
    const exists = async (): Promise<boolean> => (await findIssues(forge, stack, key)).length > 0;
    await forge.post(forge.inRepository("/issues"), { title, body }, exists);
    return "opened";
  }
  await forge.patch(forge.inRepository(`/issues/${first}`), { body });
  return "updated";
}

async function findIssues(forge: Forge, stack: string, key: string | undefined): Promise<number[]> {
  const account = await forge.account();
  const issues = await forge.list(forge.inRepository("/issues?state=open"), issueSchema);
  return issues
    .filter(({ user, body }) => {
      const marker = readMarker(body ?? "", key);
      return user?.login === account && marker?.kind === "drift" && marker.stack === stack;
    })
    .map(({ number }) => number)
    .sort((a, b) => a - b);
}
