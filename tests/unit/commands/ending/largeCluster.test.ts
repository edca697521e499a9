/** What the ending reads and prints on a cluster with 600 apps. */
import { KUSTOMIZATIONS_PATH } from "../../../../src/clients/flux/fluxObjects";
import { Objects } from "../../../k0s/objects";
import { READY, pod, workload } from "../../clients/apps/objects";
import { healthySite } from "./site";

/** Gives an object the size that it has in a real cluster. */
const annotations = { filler: "x".repeat(3000) };
const namespaceOf = (index: number) => `team-${index % 3}`;

function largeSite() {
  const site = healthySite();
  const objects = new Objects(() => undefined);
  for (let index = 0; index < 600; index++) {
    const metadata = { namespace: namespaceOf(index), annotations };
    objects.add("deployments", workload(`app-${index}`, { readyReplicas: 1 }, metadata));
    objects.add("pods", pod(`app-${index}`, READY, {}, metadata));
  }
  const traffic: { paths: string[]; bytes: number } = { paths: [], bytes: 0 };
  jest.spyOn(site.api, "request").mockImplementation((_, { method, path }) => {
    const body = JSON.stringify(objects.answer(method, path));
    traffic.paths.push(path);
    traffic.bytes += body.length;
    return Promise.resolve({ status: 200, body });
  });
  const setReady = (count: number, isReady: boolean) => {
    for (const one of objects.all("deployments").slice(0, count)) {
      one.status = { ...workload("").status, readyReplicas: Number(isReady) };
    }
    for (const one of objects.all("pods").slice(0, count)) {
      one.status = isReady ? READY : { phase: "Pending" };
    }
  };
  const wholeLists = (list: string) =>
    traffic.paths.filter((path) => path.startsWith(`${list}?`) && !path.includes("Selector"))
      .length;
  return { ...site, objects, traffic, setReady, wholeLists };
}

let site: ReturnType<typeof largeSite>;
beforeEach(() => {
  jest.useFakeTimers();
  site = largeSite();
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

test("the wait for one broken app reads all apps only at its start and its end", async () => {
  const { code, last } = await site.around(() => site.setReady(1, false));
  expect([code, last]).toEqual([5, expect.stringContaining("1 fault: Deployment team-0/app-0.")]);
  // The third list is that of the baseline.
  expect(site.wholeLists("/api/v1/pods")).toBe(3);
  expect(site.traffic.paths.length).toBeLessThan(450);
  expect(site.traffic.bytes).toBeLessThan(15e6);
});

test("an app that breaks during the wait for another one is found", async () => {
  const { code, last } = await site.around(() => {
    site.setReady(1, false);
    setTimeout(() => {
      site.setReady(2, false);
      site.setReady(1, true);
    }, 20_000);
  });
  expect([code, last]).toEqual([5, expect.stringContaining("1 fault: Deployment team-1/app-1.")]);
});

test("400 apps that are down are counted, and the first are named", async () => {
  const { text, last } = await site.around(() => site.setReady(400, false));
  expect(text).toMatch(
    /app-4: .*\n.*\nfault 395 more of this kind: .*app-5, .*\n.* status --json\n/,
  );
  expect(last).toContain("400 faults");
  expect(text.split("\n")).toHaveLength(13);
  expect(site.wholeLists("/api/v1/pods")).toBe(3);
});

test("the wait for Flux reads one Kustomization, and ends when that is applied", async () => {
  const applied = { observedGeneration: 1, lastAppliedRevision: "main@sha1:a" };
  const [late] = ["late", "other"].map((name) =>
    site.objects.add("kustomizations", {
      metadata: { name, namespace: "flux-system", generation: name === "late" ? 2 : 1 },
      spec: { sourceRef: { kind: "GitRepository", name: "tree" } },
      status: applied,
    }),
  );
  const started = Date.now();
  const apply = () => Object.assign(late, { status: { ...applied, observedGeneration: 2 } });
  const planned = { changed: ["Kustomization flux-system/late"] };
  const { last } = await site.around(() => setTimeout(apply, 30_000), { planned });
  expect(last).toMatch(/^GREEN/);
  expect(Math.floor((Date.now() - started) / 10_000)).toBe(3);
  expect([site.wholeLists(KUSTOMIZATIONS_PATH), site.wholeLists("/api/v1/pods")]).toEqual([2, 2]);
});
