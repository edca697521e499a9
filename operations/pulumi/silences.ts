/** Follows the notices of a running preview, for hypervisors that do not answer. */
import { z } from "zod";
import { tryReadFile } from "../../base/files";
import { pause } from "../../base/wait";
import { fromJson } from "../../contract/json";
import type { HostUnreachableNotice } from "../../contract/notices";

const LOOK_MS = 500;

const silenceNotice = z.object({
  kind: z.literal("silence"),
  urn: z.string(),
  host: z.string(),
  what: z.string(),
}) satisfies z.ZodType<HostUnreachableNotice>;

/** Reports each such host in the file of notices once, until Pulumi has finished. */
export async function watchUnreachableHosts(
  file: string,
  finished: Promise<unknown>,
  report: (host: string, what: string) => void,
): Promise<void> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  finished.then(end, end);
  const reported = new Set<string>();
  do {
    await pause(LOOK_MS, ended.signal);
    const lines = (tryReadFile(file) ?? "").split("\n");
    const notices = lines.filter((line) => line.includes('"silence"'));
    for (const { host, what } of notices.flatMap((line) => fromJson(silenceNotice, line) ?? [])) {
      if (!reported.has(host)) report(host, what);
      reported.add(host);
    }
  } while (!ended.signal.aborted);
}
