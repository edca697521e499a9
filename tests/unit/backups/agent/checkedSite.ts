/** A cluster in memory for the daily check, and a monitor on this machine. */
import { once } from "node:events";
import { createServer } from "node:http";
import { z } from "zod";
import { CHECK_RESULT_API } from "../../../../src/backups/clients/check";
import type { InstalledBackups } from "../../../../src/backups/clients/installation";
import type { Restic } from "../../../../src/backups/clients/restic";
import { KubeRestClient } from "../../../../src/clients/kube/objectClient";
import { runDailyCheck } from "../../../../src/backups/agent/check/check";
import { clusterWith } from "../../clients/apps/objects";
import { BACKUP_MAPS, SETTINGS, boundClaim, hoursAgo, volumeName } from "../rules/bucket";

export const NODES = "/api/v1/nodes";
export const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
export const IDENTITY = "uid-of-kube-system";
export const VOLUME = volumeName(1);

interface Monitor {
  url: string;
  calls: string[];
  answer: (method: string) => [status: number, text: string];
}
export const monitor: Monitor = { url: "", calls: [], answer: () => [200, "OK"] };

const server = createServer(({ method = "", url = "" }, response) => {
  monitor.calls.push(`${method} ${url}`);
  const [status, text] = monitor.answer(method);
  response.writeHead(status).end(text);
});
beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  monitor.url = `http://127.0.0.1:${port}/secret?a=[b]`;
});
beforeEach(() => Object.assign(monitor, { calls: [], answer: () => [200, "OK"] }));
afterAll(() => void server.close());

/** It has the PVC shop/data. `ids`: those of its repositories, by their addresses. */
export function checkedSite(restic: Restic, ids: object, more: Partial<InstalledBackups> = {}) {
  const { api } = clusterWith({ ...boundClaim(VOLUME, hoursAgo(9999)), [NODES]: [], [LEASES]: [] });
  const metadata = { uid: IDENTITY, creationTimestamp: hoursAgo(9999) };
  api.set("/api/v1/namespaces/kube-system", { metadata });
  api.set(`${BACKUP_MAPS}/backup-repositories`, { data: { ids: JSON.stringify(ids) } });
  api.set(CHECK_RESULT_API, {});
  const { signal } = new AbortController();
  const objects = new KubeRestClient(api, { deadline: Infinity, signal });
  const settings: InstalledBackups = { ...SETTINGS, clusterSchedule: "daily", ...more };
  async function check() {
    const status = () => undefined;
    const result = await runDailyCheck({ objects, restic, settings, pingUrl: monitor.url, status });
    api.set(CHECK_RESULT_API, api.bodies.at(-1) ?? {});
    return { ...result, kinds: result.faults.map(({ kind }) => kind) };
  }
  return { api, objects, check };
}
