/** The screen of `status` fits a person, and its JSON has everything. */
import { asRead } from "../../../../base/reading";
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
  const claims = many(300, (index) => ({
    claim: `shop/data-${index}`,
    size: "1Gi",
    storage: "ceph",
    place: "pool",
    copy: "yes",
    lostWith: [],
  }));
  const { text, findings, apps } = statusOf({ apps: appsWith({ unready: downApps(400), claims }) });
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
