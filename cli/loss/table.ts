/** The table of losses in words, for `status` and the comment. Pure. */
import { list, shortList } from "../../contract/plural";
import { isMemoryBelowHalf } from "./losses";
import type { HostLossColumn, HostLoss } from "./losses";

interface Shown {
  column: HostLossColumn;
  title: string;
  /** Undefined if the site has no such thing. */
  text: (loss: HostLoss) => string | undefined;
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
  { column: "services", title: "Services", text: ({ services }) => services?.addresses },
];

function memoryText({ workerMemoryMiB: memory }: HostLoss): string | undefined {
  if (memory === null) return undefined;
  const percent = `${Math.floor((memory.remaining * 100) / memory.all)}% left`;
  return isMemoryBelowHalf(memory) ? `${percent}, less than half` : percent;
}

const MAX_NAMES = 12;

/** The sentence below the table that names the lost Services. Empty if none is lost. */
export function describeLostServices(losses: readonly HostLoss[]): string[] {
  const rows = losses.filter(({ services }) => services?.addresses === "lost");
  const names = rows[0]?.services?.names;
  if (names === undefined) return [];
  const hosts = rows.map(({ hypervisor }) => hypervisor);
  const without = hosts.length === 1 ? list(hosts) : `one of ${list(hosts)}`;
  const what = shortList(MAX_NAMES, names) || "the addresses of Services";
  return [`Without ${without}, no node announces ${what}.`];
}

export const hostLossColumns = (losses: readonly HostLoss[]): Shown[] =>
  SHOWN.filter(({ text }) => losses.some((loss) => text(loss) !== undefined));
