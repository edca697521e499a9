/** `pulumi-microvm images load FILE...`: puts images into the containerd of each worker. */
import { listAllWorkloads } from "../../clients/apps/unready";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { ownCommand } from "../../contract/commands";
import { isWorker } from "../../contract/names";
import { shortList, list } from "../../contract/plural";
import { BYTES_PER_MIB, formatRoundedSize } from "../../contract/sizes";
import type { HostPool } from "../../provider/lifecycle/pool";
import { withStackHosts } from "../stack/state";
import { failUsage } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { fullImageName } from "./catalog";
import { loadImageArchive } from "./load";
import type { RoomMaking, LoadedArchive } from "./load";
import { ArchiveSource } from "./source";
import { openImageStore } from "./store";

export async function imagesLoadCommand(
  terminal: Terminal,
  files: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const sources = [...new Set(files)].map((file) => new ArchiveSource(file));
  const timeMs = Date.now();
  return withStackHosts(terminal, flags, async (hosts, { prefix }) => {
    const logins = runningWorkers(terminal, hosts.pool, flags.stack).map(([name, member]) =>
      openImageStore(hosts.pool, hosts.context(prefix), name, member),
    );
    const room: RoomMaking = {
      listUsedImages: () => listUsedImages(hosts.pool.cluster().objects(hosts.context(prefix))),
      onRemoved: (worker, names) =>
        terminal.note(`${worker}: removed to make room: ${shortList(5, names)}`),
    };
    try {
      const stores = await terminal.during("connecting to the workers", () => Promise.all(logins));
      for (const source of sources) {
        const load = () => loadImageArchive(source, stores, room, timeMs);
        report(terminal, await terminal.during(() => progressText(source), load));
      }
    } finally {
      await Promise.allSettled(logins.map(async (login) => (await login).close()));
    }
  });
}

/** A workload without pods still needs its image, when it is scaled up or its time comes. */
async function listUsedImages(objects: ObjectApi): Promise<Set<string>> {
  const paths = ["/api/v1/pods", "/apis/batch/v1/jobs", "/apis/batch/v1/cronjobs"];
  const lists = await Promise.all([
    listAllWorkloads(objects),
    ...paths.map((path) => objects.list(path)),
  ]);
  const specs = JSON.stringify(lists.flat().map(({ spec }) => spec));
  return new Set(
    [...specs.matchAll(/"image":"([^"]+)"/g)].flatMap(([, name = ""]) => fullImageName(name) ?? []),
  );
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
      `For a temporary cluster, pass --holder. ` +
        `Otherwise, give the site one, and run: ${ownCommand("up")}`,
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
