/** `pulumi-microvm images load FILE...`: puts images into the containerd of each worker. */
import { ownCommand } from "../../contract/commands";
import { isWorker } from "../../contract/names";
import { list } from "../../contract/plural";
import { BYTES_PER_MIB, formatRoundedSize } from "../../contract/sizes";
import type { HostPool } from "../../provider/lifecycle/pool";
import { withStackHosts } from "../stack/state";
import { failUsage } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { loadImageArchive } from "./load";
import type { LoadedArchive } from "./load";
import { ArchiveSource } from "./source";
import { openImageStore } from "./store";

export async function imagesLoadCommand(
  terminal: Terminal,
  files: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const sources = [...new Set(files)].map((file) => new ArchiveSource(file));
  return withStackHosts(terminal, flags, async (hosts, { prefix }) => {
    const logins = runningWorkers(terminal, hosts.pool, flags.stack).map(([name, member]) =>
      openImageStore(hosts.pool, hosts.context(prefix), name, member),
    );
    try {
      const stores = await terminal.during("connecting to the workers", () => Promise.all(logins));
      for (const source of sources) {
        const load = () => loadImageArchive(source, stores);
        report(terminal, await terminal.during(() => progressText(source), load));
      }
    } finally {
      await Promise.allSettled(logins.map(async (login) => (await login).close()));
    }
  });
}

function runningWorkers(terminal: Terminal, pool: HostPool, stack: string) {
  const { cluster } = pool.config;
  const workers = Object.entries(cluster?.members ?? {}).filter(([, { role }]) => isWorker(role));
  const running = workers.filter(
    ([, member]) => member.running !== false && pool.closed(member.host) === undefined,
  );
  if (running.length === 0 || cluster?.running === false) {
    failUsage(
      `the stack ${stack} has no running worker`,
      `For a copy, pass --holder. Otherwise, give the site one, and run: ${ownCommand("up")}`,
    );
  }
  for (const [name, { host }] of workers.filter((one) => !running.includes(one))) {
    const closed = pool.closed(host);
    const reason = closed === undefined ? "it is stopped" : `${host} is ${closed}`;
    terminal.note(`warning: ${name} gets no image: ${reason}`);
  }
  return running;
}

function progressText({ name, size, bytesRead }: ArchiveSource): string {
  const shown = (bytes: number): string => formatRoundedSize(Math.floor(bytes / BYTES_PER_MIB));
  if (size === 0) return `loading ${name}: ${shown(bytesRead)}`;
  if (bytesRead >= size) return `unpacking ${name}`;
  return `loading ${name}: ${shown(bytesRead)} of ${shown(size)}`;
}

function report(terminal: Terminal, { images, workers, skipped }: LoadedArchive): void {
  for (const image of images) {
    terminal.print(`${image} is on ${list(workers)}.`);
    if (!image.endsWith(":latest")) continue;
    terminal.note(
      "warning: for the tag latest, a pod asks the registry and ignores the loaded image. " +
        "Use another tag, or set imagePullPolicy: IfNotPresent.",
    );
  }
  for (const name of skipped) terminal.note(`warning: ${name} was skipped: its platform differs`);
}
