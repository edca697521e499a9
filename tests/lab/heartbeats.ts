import { HEARTBEAT_TAG } from "../../src/commands/lock/markers";

/** Lets the locks of killed commands end after one second instead of two minutes. */
export async function shortenSilence(pulumi: (...words: string[]) => Promise<string>) {
  const tag = [HEARTBEAT_TAG, JSON.stringify({ count: 1, silenceSeconds: 1 })];
  for (const marker of (await pulumi("stack", "ls", "--json")).match(/\w+\.run\.[\w.]+/g) ?? []) {
    await pulumi("stack", "tag", "set", ...tag, "-s", marker);
  }
}
