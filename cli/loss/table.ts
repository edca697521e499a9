/** The table of losses in words, for `status` and the comment. Pure. */
import { isBelowHalf } from "./losses";
import type { Column, Loss } from "./losses";

interface Shown {
  column: Column;
  title: string;
  /** Undefined if the site has no such thing. */
  text: (loss: Loss) => string | undefined;
}

const BACKUP = { kept: "kept", lost: "lost", copies: "kept, unless scheduled", none: "none made" };

const SHOWN: readonly Shown[] = [
  { column: "quorum", title: "etcd quorum", text: ({ quorum }) => quorum },
  { column: "endpoint", title: "API endpoint", text: ({ endpoint }) => endpoint },
  {
    column: "gitea",
    title: "Gitea volume",
    text: ({ gitea }) => (gitea === "none" ? undefined : gitea),
  },
  { column: "backup", title: "Last backup", text: ({ backup }) => BACKUP[backup] },
  {
    column: "cephZones",
    title: "Ceph zones",
    text: ({ cephZones: zones }) => (zones ? `${zones.remaining} of ${zones.all} left` : undefined),
  },
  { column: "workerMemoryMiB", title: "Worker memory", text: memoryText },
];

function memoryText({ workerMemoryMiB: memory }: Loss): string | undefined {
  if (memory === null) return undefined;
  const percent = `${Math.floor((memory.remaining * 100) / memory.all)}% left`;
  return isBelowHalf(memory) ? `${percent}, less than half` : percent;
}

/** The columns that this site has. */
export const shownColumns = (losses: readonly Loss[]): Shown[] =>
  SHOWN.filter(({ text }) => losses.some((loss) => text(loss) !== undefined));
