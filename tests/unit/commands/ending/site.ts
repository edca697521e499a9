/** A site in memory whose cluster a test changes between the baseline and the ending. */
import { ClusterClient } from "../../../../src/clients/k0s/access";
import { localConfigSchema } from "../../../../src/base/configSchema";
import { withoutCommandMarks } from "../../../../src/contract/commands";
import { takeBaseline } from "../../../../src/commands/ending/baseline";
import { endCommand } from "../../../../src/commands/ending/ending";
import type { Ending } from "../../../../src/commands/ending/ending";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import { DEPLOYMENTS, VOLUMES, clusterWith, workload } from "../../clients/apps/objects";
import { PODS, READY, pod } from "../../clients/apps/objects";

export const CLAIMS = "/api/v1/persistentvolumeclaims";
export const WEB_APP = workload("web", { readyReplicas: 1 });

export const claimOn = (volumeName: string, metadata: object = {}) => ({
  metadata: { name: "data", namespace: "shop", ...metadata },
  spec: { volumeName },
});
export const volumeNamed = (name: string, uid = name) => ({ metadata: { name, uid }, spec: {} });

/** It has the ready app shop/web, and the PVC shop/data on the volume pvc-1. */
export function healthySite() {
  const { api } = clusterWith({
    [DEPLOYMENTS]: [WEB_APP],
    [PODS]: [pod("web", READY)],
    [CLAIMS]: [claimOn("pvc-1")],
    [VOLUMES]: [volumeNamed("pvc-1")],
  });
  jest
    .spyOn(ClusterClient.prototype, "request")
    .mockImplementation((call, request) => api.request(call, request));
  const cluster = { name: "prod", members: { kc1: { host: "hv1", role: "controller" } } };
  const config = { ...localConfigSchema.parse({ hosts: {}, agent: false }), cluster };
  const state = { config, resources: [], prefix: "urn:pulumi:prod::site::" };
  const lines: string[] = [];
  const terminal = {
    print: (text: string) => void lines.push(withoutCommandMarks(text)),
    note: () => undefined,
    paint: (style: string, text: string) => (style === "green" ? `GREEN ${text}` : text),
    during: (_: unknown, work: () => Promise<unknown>) => work(),
  };
  const aborted = new AbortController();
  const hosts = new StackHosts(state, aborted.signal);
  const site = { terminal, flags: { directory: process.cwd(), stack: "prod" }, state, hosts };

  return {
    api,
    aborted,
    list: (path: string, ...items: object[]) => api.set(path, { items }),
    /** Runs `change` as the work of a command. It needs fake timers. */
    async around(change: () => void, ending: Partial<Ending> = {}) {
      const before = await takeBaseline(site);
      change();
      const words = { good: "kw2 runs again.", done: "kw2 has restarted" };
      const result: { code?: number } = {};
      const ended = endCommand(site, { words, before, ...ending });
      void ended.then((code) => (result.code = code));
      for (let second = 0; second < 400 && result.code === undefined; second++) {
        await jest.advanceTimersByTimeAsync(1000);
      }
      const { code } = result;
      const text = lines.join("\n");
      return { code, text, last: text.split("\n").at(-1) };
    },
  };
}
