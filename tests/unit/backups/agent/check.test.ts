/** The daily check, with a stand-in for restic. tests/kube/dailyCheck.test.ts has the real one. */
import childProcess from "node:child_process";
import { PassThrough } from "node:stream";
import { errorText } from "../../../../src/base/errors";
import type { Finished } from "../../../../src/base/process";
import { readCheckResult } from "../../../../src/backups/clients/check";
import type { InstalledBackups } from "../../../../src/backups/clients/installation";
import type { StoredSnapshot } from "../../../../src/backups/rules/receipts";
import { Restic } from "../../../../src/backups/clients/restic";
import { DISK_REPORT_ANNOTATION } from "../../../../src/clients/kube/diskReport";
import { ETCD_MEMBER_API } from "../../../../src/clients/kube/lists";
import { retentionSchema } from "../../../../src/backups/contract/backups";
import { callMonitor } from "../../../../src/backups/agent/check/monitor";
import { BACKUP_MAPS, hoursAgo, snapshotsOf, volumeName } from "../rules/bucket";
import { IDENTITY, LEASES, NODES, VOLUME, checkedSite, monitor } from "./checkedSite";

afterEach(() => jest.restoreAllMocks());

const ofCluster = (hours: number, hostname = IDENTITY) => ({
  id: `cluster${hours}`,
  time: hoursAgo(hours),
  hostname,
  paths: ["/backup"],
});

interface StandIn {
  /** Each as `REPOSITORY WORD...`. */
  calls: string[];
  /** What differs from a good result. */
  answer: (call: string) => Partial<Finished>;
}

function siteWith(more: Partial<InstalledBackups> = {}) {
  const snapshots: Record<string, Partial<StoredSnapshot>[]> = {
    pvcs: [1, 50].flatMap((hours) => snapshotsOf({ time: hoursAgo(hours), volume: VOLUME })),
    "pvcs.cluster": [ofCluster(1), ofCluster(50)],
  };
  const ids = Object.fromEntries(Object.keys(snapshots).map((one) => [one, `id of ${one}`]));
  const restic: StandIn = { calls: [], answer: () => ({}) };
  jest.spyOn(Restic.prototype, "start").mockImplementation(function (this: Restic, words) {
    const call = [this.repository, ...words].join(" ");
    restic.calls.push(call);
    const output = words[0] === "cat" ? { id: ids[this.repository] } : snapshots[this.repository];
    const finished = {
      // The workers' password does not open it.
      code: this.repository === "pvcs.site" ? 12 : 0,
      stdout: JSON.stringify(output),
      stderr: "",
      ...restic.answer(call),
    };
    return { child: { stdout: new PassThrough() }, finished: Promise.resolve(finished) };
  });
  const place = { scratch: "", signal: new AbortController().signal };
  const real = new Restic({ repository: "pvcs", credentials: {} }, place);
  const retention = retentionSchema.parse({ last: 1 });
  const fail = (pattern: RegExp, code = 1, stdout = ""): void => {
    restic.answer = (call) => (pattern.test(call) ? { code, stdout, stderr: "it fails" } : {});
  };
  const called = (pattern: RegExp): string[] => restic.calls.filter((one) => pattern.test(one));
  return { ...checkedSite(real, ids, { retention, ...more }), snapshots, restic, fail, called };
}
type Site = ReturnType<typeof siteWith>;

const nodeDownFor = (hours: number) => ({
  metadata: { name: "kw1" },
  status: {
    conditions: [{ type: "Ready", status: "Unknown", lastTransitionTime: hoursAgo(hours) }],
  },
});

const readyNode = (annotations: object, ...more: object[]) => ({
  metadata: { name: "kw2", annotations },
  status: {
    conditions: [{ type: "Ready", status: "True", lastTransitionTime: hoursAgo(99) }, ...more],
  },
});

/** The report is that of the second worker, which does not run the check. */
function report({ api }: Site, lines: string, hours = 0): void {
  const text = `time ${Date.parse(hoursAgo(hours)) / 1000}\n${lines}`;
  api.set(NODES, { items: [nodeDownFor(0), readyNode({ [DISK_REPORT_ANNOTATION]: text })] });
}

function stopController({ api }: Site, joined?: string): void {
  const lease = { metadata: { name: "k0s-ctrl-kc1" }, spec: { renewTime: hoursAgo(1) } };
  api.set(LEASES, { items: [lease] });
  const status = { conditions: [{ type: "Joined", status: joined }] };
  if (joined) api.set(`${ETCD_MEMBER_API}/kc1`, { status });
}

const failUpload = ({ api }: Site): void =>
  api.set(`${BACKUP_MAPS}/cluster-backup-result`, { data: { time: "t", name: "", fault: "full" } });

test("on a good day, it reads a share, prunes, posts to the URL, and records that", async () => {
  const { check, objects, called } = siteWith({ checkDays: 2 });
  const { kinds, ...result } = await check();
  expect([kinds, result.isCallConfirmed]).toEqual([[], true]);
  expect(await readCheckResult(objects)).toEqual(result);
  expect(monitor.calls).toEqual(["POST /secret?a=[b]"]);
  await check();
  await check();
  const shares = called(/^pvcs check/).map((one) => /=(.*) --no-lock/.exec(one)?.[1]);
  expect(shares).toEqual(["1/2", "2/2", "1/2"]);
  expect(called(/dump cluster1 \/ --no-lock/)).toHaveLength(3);
  expect(called(/^pvcs.cluster (unlock|forget|prune)/)).toEqual([
    "pvcs.cluster unlock",
    "pvcs.cluster forget cluster50 --quiet",
    "pvcs.cluster prune --quiet",
  ]);
});

test.each<[string, (site: Site) => unknown, string[]]>([
  ["no backup of a PVC", ({ snapshots }) => (snapshots["pvcs"] = []), ["overdue"]],
  ["no backup of the Git repository", ({ fail }) => fail(/site cat/, 10), ["site"]],
  ["a failed upload", failUpload, ["cluster"]],
  [
    "only a future backup of the cluster",
    ({ snapshots }) => (snapshots["pvcs.cluster"] = [ofCluster(31), ofCluster(-9)]),
    ["cluster"],
  ],
  [
    "only backups of an earlier cluster",
    ({ snapshots }) => (snapshots["pvcs.cluster"] = [ofCluster(99_999, "former")]),
    ["cluster"],
  ],
  ["a bucket that is down", ({ fail }) => fail(/./), ["store"]],
  ["a wrong password", ({ fail }) => fail(/./, 12), ["store"]],
  ["a wiped repository", ({ fail }) => fail(/^pvcs cat/, 10), ["wiped"]],
  ["another repository", ({ fail }) => fail(/cluster cat/, 0, '{"id":"new"}'), ["wiped"]],
  ["a damaged backup of the cluster", ({ fail }) => fail(/dump/), ["damaged"]],
  ["a failed pruning", ({ fail }) => fail(/^pvcs prune/), ["prune"]],
  ["a node that is down", ({ api }) => api.set(NODES, { items: [nodeDownFor(1)] }), ["member"]],
  ["a node that restarts", ({ api }) => api.set(NODES, { items: [nodeDownFor(0.2)] }), []],
  ["a disk with room", (site) => report(site, "disk 85 85 /var\ndisk 1 - /var/openebs"), []],
  ["a disk that lacks space", (site) => report(site, "disk 86 1 /var"), ["disk"]],
  ["a disk that lacks inodes", (site) => report(site, "disk 1 86 /var"), ["disk"]],
  ["a hostPath in memory", (site) => report(site, "disk 1 1 /var\nmemory /srv"), ["memory"]],
  ["an erased hostPath", (site) => report(site, "disk 1 1 /var\nlost /srv"), ["erased"]],
  ["a hostPath on the disk", (site) => report(site, "disk 1 1 /var\nunsaved /srv"), []],
  ["a worker that no longer reports", (site) => report(site, "disk 1 1 /var", 2), ["broken"]],
  ["a worker that measures no disk", (site) => report(site, ""), ["broken"]],
  ["an imported worker", ({ api }) => api.set(NODES, { items: [readyNode({})] }), []],
  [
    "an imported worker that evicts pods",
    ({ api }) =>
      api.set(NODES, { items: [readyNode({}, { type: "DiskPressure", status: "True" })] }),
    ["disk"],
  ],
  ["a controller that is down", (site) => stopController(site, "True"), ["member"]],
  ["a controller that has left", (site) => stopController(site, "False"), []],
  ["a controller that was removed", (site) => stopController(site), []],
])("with %s", async (_, harm, kinds) => {
  const site = siteWith();
  harm(site);
  expect((await site.check()).kinds).toEqual(kinds);
  expect(monitor.calls).toHaveLength(kinds.length === 0 ? 1 : 0);
});

test("a worker of ours that has never reported raises the alarm", async () => {
  const { api, check } = siteWith({ watchedWorkers: ["KW2"] });
  api.set(NODES, { items: [readyNode({})] });
  expect((await check()).kinds).toEqual(["broken"]);
});

test("a stopped member may be down, and an append-only bucket is not pruned", async () => {
  const { api, check, called } = siteWith({ stoppedMembers: ["KW1"], retention: undefined });
  api.set(NODES, { items: [nodeDownFor(1)] });
  expect((await check()).kinds).toEqual([]);
  expect(called(/unlock|forget|prune/)).toEqual([]);
});

test("damage is not pruned, and its share is repeated until it is repaired", async () => {
  const { check, fail, called } = siteWith();
  fail(/^pvcs check/);
  expect(await check()).toMatchObject({ kinds: ["damaged"], nextShare: 1 });
  expect(called(/^pvcs (forget|prune)/)).toEqual([]);
  fail(/^pvcs cat/);
  expect((await check()).kinds).toEqual(["damaged", "store"]);
  fail(/nothing/);
  expect(await check()).toMatchObject({ kinds: [], nextShare: 2 });
});

test("the backups of PVCs are not pruned while a second cluster writes them", async () => {
  const { check, snapshots, called } = siteWith();
  snapshots["pvcs"]?.push(
    ...snapshotsOf({ time: hoursAgo(0.5), volume: volumeName(2), generation: "5", serial: "5" }),
  );
  expect((await check()).kinds).toEqual(["writer"]);
  expect([called(/^pvcs (forget|prune)/), monitor.calls]).toEqual([[], []]);
});

test("a read that fails while the index changes is tried again", async () => {
  const { check, restic, called } = siteWith();
  restic.answer = (call) => {
    const reads = called(/^pvcs check/).length;
    if (call.includes("list index")) return { stdout: String(reads) };
    return call.startsWith("pvcs check") && reads === 1 ? { code: 1 } : {};
  };
  expect((await check()).kinds).toEqual([]);
});

test("the lock of a backup is no fault, and the next check prunes", async () => {
  const { check, fail, called } = siteWith();
  fail(/^pvcs forget/, 11);
  expect((await check()).kinds).toEqual([]);
  fail(/nothing/);
  await check();
  expect(called(/ prune/)).toEqual(["pvcs.cluster prune --quiet", "pvcs prune --quiet"]);
});

test.each([2, 500, -500])(
  "a second cluster's backup of %i hours ago is reported once",
  async (age) => {
    const { check, snapshots } = siteWith();
    await check();
    snapshots["pvcs.cluster"]?.push(ofCluster(age, "twin"));
    expect([(await check()).kinds, (await check()).kinds]).toEqual([["twin"], []]);
  },
);

test("a restored cluster has a new identity, and its former one is no twin", async () => {
  const { api, check, snapshots } = siteWith();
  await check();
  snapshots["pvcs.cluster"]?.push(ofCluster(-0.5));
  const restored = String(Math.floor(Date.now() / 1000) - 60);
  const annotations = { "pulumi-microvm/restored": restored };
  const metadata = { uid: IDENTITY, creationTimestamp: hoursAgo(99), annotations };
  api.set("/api/v1/namespaces/kube-system", { metadata });
  expect((await check()).kinds).toEqual(["cluster"]);
  snapshots["pvcs.cluster"]?.push(ofCluster(0, `${IDENTITY}.${restored}`));
  expect((await check()).kinds).toEqual([]);
});

/** A first run finds the reads, so a new one is covered too. */
describe.each([
  ["no fault", []],
  ["a fault in each part", ["cluster", "overdue", "member"]],
])("with %s, a read that fails", (_, kinds) => {
  function sweptSite(): Site {
    const site = siteWith({ retention: undefined });
    if (kinds.length === 0) return site;
    failUpload(site);
    site.snapshots["pvcs"] = [];
    stopController(site, "True");
    return site;
  }

  /** `isShared`: several parts need the read. */
  async function expectNamed(read: string, site: Site, isShared = false): Promise<void> {
    monitor.calls.length = 0;
    const found = await site.check().then((result) => result.kinds, errorText);
    const named = ["broken", "store", "damaged"].filter((one) => found.includes(one));
    const hidden = kinds.filter((one) => !found.includes(one));
    expect({ read, named, calls: monitor.calls }).toEqual({
      read,
      named: [expect.any(String)],
      calls: [],
    });
    expect(hidden.length).toBeLessThanOrEqual(isShared ? 2 : 1);
  }

  test("in the API is named, calls no URL, and stops no other part", async () => {
    const whole = sweptSite();
    expect((await whole.check()).kinds).toEqual(kinds);
    const reads = new Set(whole.api.requests.filter((one) => !one.includes("check-result")));
    for (const read of reads) {
      for (const body of [undefined, "<html>", "{}"]) {
        const site = sweptSite();
        const answer = site.api.request.bind(site.api);
        jest.spyOn(site.api, "request").mockImplementation((call, request) => {
          if (`GET ${request.path}` !== read) return answer(call, request);
          return body ? Promise.resolve({ status: 200, body }) : Promise.reject(new Error("down"));
        });
        await expectNamed(read, site, read.includes("backup-repositories"));
      }
    }
  });

  test("in the bucket is named, calls no URL, and stops no other part", async () => {
    const whole = sweptSite();
    await whole.check();
    // The index only decides whether a failed read is tried again.
    for (const read of new Set(whole.called(/^\S+ (?!list index)/))) {
      const garbled =
        /cat|snapshots/.test(read) && !read.includes(".site") ? ["", "null", "{}", "[{}]"] : [];
      for (const answer of [{ code: 1 }, ...garbled.map((stdout) => ({ stdout }))]) {
        const site = sweptSite();
        site.restic.answer = (call) => (call === read ? answer : {});
        await expectNamed(read, site);
      }
    }
  });
});

test("a check that cannot read its last result keeps it", async () => {
  const { api, check } = siteWith();
  api.before = () => {
    throw new Error("down");
  };
  await expect(check()).rejects.toThrow("down");
  expect([api.bodies, monitor.calls]).toEqual([[], []]);
});

test.each([
  // healthchecks.io, also for a check that the call has created, and Uptime Kuma.
  [200, "OK", "confirmed"],
  [201, "Created", "confirmed"],
  [200, '{"ok":true}', "confirmed"],
  [204, "", "called"],
  [200, "17", "called"],
  [200, "OK (not found)", "the monitor has no check with this URL"],
  [200, "OK (rate limited)", "the monitor has ignored the call, because it gets too many"],
  [200, '{ "ok": false, "msg": "Monitor not found" }', "the monitor has refused the call"],
  [200, "<!DOCTYPE html>\n<p>", "it leads to a web page, and not to the monitor's check"],
  [302, "OK", "its server has answered with the status 302"],
  [404, '{"ok":false}', "its server has answered with the status 404"],
])("a monitor answers with %d and %j: %s", async (status, text, expected) => {
  monitor.answer = () => [status, text];
  const isGood = expected === "confirmed" || expected === "called";
  expect(await callMonitor(monitor.url)).toEqual({
    faults: isGood ? [] : [{ kind: "ping", cause: expected }],
    isUrlCalled: isGood,
    isCallConfirmed: expected === "confirmed",
  });
});

test.each([404, 405])("a monitor that answers a POST with %d gets a GET", async (status) => {
  monitor.answer = (method) => (method === "GET" ? [200, "OK"] : [status, ""]);
  expect(await callMonitor(monitor.url)).toMatchObject({ isCallConfirmed: true });
});

test("the call goes through the proxy, and no argument has the URL", async () => {
  const spawn = jest.spyOn(childProcess, "spawn");
  const HTTP_PROXY = new URL(monitor.url).origin;
  jest.replaceProperty(process, "env", { PATH: process.env["PATH"], HTTP_PROXY });
  await callMonitor(monitor.url);
  expect(monitor.calls).toEqual([`POST ${monitor.url}`]);
  expect(spawn.mock.calls.map(([, words]) => String(words).includes("secret"))).toEqual([false]);
});
