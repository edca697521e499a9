/** The screen of `status` fits a person, and its JSON has everything. */
import { asRead } from "../../../../src/base/reading";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import { appsWith, statusOf } from "./statusOf";

const many = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

const downApps = (count: number) =>
  many(count, (index) => ({
    workload: `Deployment shop/app-${index}`,
    namespace: "shop",
    state: "0 of 1 pods are ready",
    cause: "ErrImagePull",
    isDown: true as const,
  }));

test("400 apps that are down and 300 PVCs take one screen", () => {
  const pvcs = many(300, (index) => ({
    claim: `shop/data-${index}`,
    size: "1Gi",
    storage: "ceph",
    place: "pool",
    copy: "yes",
    lostWith: [],
  }));
  const { text, findings, apps } = statusOf({ apps: appsWith({ unready: downApps(400), pvcs }) });
  expect(text).toMatch(/^and 280 more\. .* status --json$/m);
  expect(text).toMatch(/^warning 395 more of this kind: Deployment shop\/app-5, /m);
  expect(text.split("\n").length).toBeLessThan(55);
  expect(findings.filter(({ object }) => object.startsWith("Deployment"))).toHaveLength(400);
  expect(apps?.claims).toHaveLength(300);
});

test("a few findings of one kind are all shown", () => {
  const { text } = statusOf({ apps: appsWith({ unready: downApps(8) }) });
  expect(text.match(/ErrImagePull/g)).toHaveLength(8);
});

test("a finding with another cause is not counted among the many", () => {
  const texts = [...many(20, (index) => `kw${index}: its disk is full`), "etcd has an alarm"];
  const reports = texts.map((text) => ({ resource: "the cluster", text, isFault: true }));
  const { text } = statusOf({ reports });
  expect(text).toMatch(/kw4: its disk is full\s+fault 15 more of this kind[^]*etcd has an alarm/);
});

test("the volumes that recoveries have left are counted", () => {
  const released = many(30, (index) => ({ name: `pvc-${index}`, claim: "shop/data" }));
  const apps = appsWith({ lostVolumes: released.map(({ name }) => name) });
  const { text, volumes } = statusOf({ apps, volumes: asRead({ released, uncovered: [] }) });
  expect(text).toMatch(/pvc-4 {2}shop\/data\n {2}and 25 more\./);
  expect(volumes?.released).toHaveLength(30);
});

const pvName = (index: number) => `pvc-ce203c73-d482-467d-8210-${1e11 + index}`;

/** Each recovery leaves the former volumes of eight PVCs, and the disks of three VMs. */
function statusAfterRecoveries(count: number) {
  const released = many(8 * count, (index) => ({ name: pvName(index), claim: "shop/data" }));
  const orphans = many(3 * count, (index) => {
    const [vm, time] = [`kw${index % 3}`, `202701${10 + index}T120000Z`];
    const path = `/var/lib/microvms/${vm}/var.img.trash-${time}`;
    const text = `an image of an abandoned VM, 20GiB: ${path}`;
    const name = `${vm}.var-${time}`;
    return { host: "hv1", kind: "volume", name, text, isAbandoned: true, lastWritesIn: path };
  });
  const { orphans: rows } = tabulateStack({ hosts: [{ host: "hv1", orphans }], resources: [] });
  const apps = appsWith({ lostVolumes: released.map(({ name }) => name) });
  return statusOf({ apps, orphans: rows, volumes: asRead({ released, uncovered: [] }) });
}

test("what recoveries leave takes no more lines after ten of them than after three", () => {
  const { text, orphans } = statusAfterRecoveries(3);
  expect(text.split("\n")).toHaveLength(22);
  expect(statusAfterRecoveries(10).text.split("\n")).toHaveLength(22);
  expect(text.match(/only copy/g)).toHaveLength(1);
  expect(orphans).toHaveLength(9);
});

test("the command for abandoned disks erases only those that are shown", () => {
  const { text } = statusAfterRecoveries(3);
  const shown = text.match(/(?<=volume )kw\S+(?=:)/g) ?? [];
  expect(text).toContain(`purge ${shown.join(" ")} --host hv1`);
});

const goneClaims = (count: number, cause: string) =>
  many(count, (index) => ({
    claim: `shop/data-${index}`,
    size: "1Gi",
    storage: "ceph",
    place: "pool",
    copy: "no",
    lostWith: [],
    data: "gone",
    loss: { node: "kw1", cause },
  }));

test("the PVCs of a Ceph without quorum are counted, and no restore is advised", () => {
  const statusWith = (cause: string) => {
    const pvcs = goneClaims(300, cause);
    const saved = pvcs.map(({ claim }) => [claim, { state: "scheduled" }]);
    const backups = { claims: Object.fromEntries(saved), faults: [] };
    return statusOf({ apps: appsWith({ pvcs, backups }) }).text;
  };
  expect(statusWith("host forgotten")).toContain("pvc restore");
  const text = statusWith("quorum lost");
  expect(text).toMatch(/data-4: Ceph has no quorum.*\n +and 295 more[^]*one monitor is enough/);
  expect(text).not.toContain("pvc restore");
});
