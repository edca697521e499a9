/** The table of losses in words, for `status` and the comment. Pure. */
import { list, shortList } from "../../../contract/plural";
import { isMemoryBelowHalf } from "./losses";
import type { HostLossColumn, HostLoss } from "./losses";

interface Shown {
  column: HostLossColumn;
  title: string;
  /** The title on a terminal, where all columns must fit into 80 characters. */
  head: string;
  /** Undefined if the site has no such thing. */
  text: (loss: HostLoss) => string | undefined;
  /** A shorter text for a terminal. */
  cell?: Shown["text"];
}

const BACKUP = {
  kept: "kept",
  lost: "lost",
  copies: "kept, unless scheduled",
  older: "older one",
  unknown: "unknown",
  none: "none made",
};

const SHOWN: readonly Shown[] = [
  { column: "quorum", title: "etcd quorum", head: "QUORUM", text: ({ quorum }) => quorum },
  { column: "endpoint", title: "API endpoint", head: "API", text: ({ endpoint }) => endpoint },
  {
    column: "gitea",
    title: "Gitea volume",
    head: "GITEA",
    text: ({ gitea }) => (gitea === "none" ? undefined : gitea),
  },
  { column: "backup", title: "Last backup", head: "BACKUP", text: ({ backup }) => BACKUP[backup] },
  {
    column: "cephZones",
    title: "Ceph zones",
    head: "CEPH ZONES",
    text: ({ cephZones: zones }) => (zones ? `${zones.remaining} of ${zones.all} left` : undefined),
  },
  {
    column: "workerMemoryMiB",
    title: "Worker memory",
    head: "WORKER MEMORY",
    text: memoryText,
    cell: memoryLeft,
  },
  {
    column: "services",
    title: "Services",
    head: "SERVICES",
    text: ({ services }) => services?.addresses,
  },
];

function memoryLeft({ workerMemoryMiB: memory }: HostLoss): string | undefined {
  return memory ? `${Math.floor((memory.remaining * 100) / memory.all)}% left` : undefined;
}

function memoryText(loss: HostLoss): string | undefined {
  const left = memoryLeft(loss);
  return left && isMemoryBelowHalf(loss.workerMemoryMiB) ? `${left}, less than half` : left;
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
