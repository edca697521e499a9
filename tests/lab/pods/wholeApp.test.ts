/**
 * An app with PostgreSQL and its uploads is renamed, rolled back, moved and recovered while it
 * writes, each time also with a kill in the middle. Then each row has its file, and no row is
 * missing that the app has acknowledged, unless the plan has said so.
 * The tests build on each other.
 */
import { pause } from "../../../src/base/wait";
import { providePostgres } from "../../../dev/lab/pods/postgres";
import { soakDescribe } from "../../selection";
import { kubectl } from "../cluster";
import { startUp } from "../kill";
import { expectNoChanges, failingUp, ok, on, resultOf, startCli, until, up } from "../lab";
import { RECOVER, reinstallHosts } from "../losses";
import { countVolumes, expectWaiting, killWhen } from "./owed";
import { PodSite, manifests } from "./podSite";

const INSTALL_TIMEOUT_MS = 1_200_000;
const DISK = { size: "1GiB", mountPoint: "/var", fsType: "xfs" };
const SITE = { "vms.kw1.volumes": { var: DISK }, "vms.kw2.volumes": { var: DISK } };
const FILE = "apps/album.yaml";
const WITH_AND_WITHOUT_KILL = [
  { how: "in one go", isKilled: false },
  { how: "with a kill", isKilled: true },
];

let namespace = "album";
const acknowledged: string[] = [];

const inWeb = (words: string, place = namespace) =>
  kubectl("kc1", `-n ${place} exec deployment/web -- /scripts/${words}`);

let photos = 0;
async function addPhoto(place = namespace): Promise<string> {
  const name = `photo-${++photos}`;
  await inWeb(`add ${name}`, place);
  acknowledged.push(name);
  return name;
}

/** A user goes on adding photos in each of these namespaces, whenever the app answers. */
async function whileInUse(work: () => Promise<unknown>, places = [namespace]) {
  const end = new AbortController();
  const using = (async () => {
    while (!end.signal.aborted) {
      for (const place of places) await addPhoto(place).catch(() => undefined);
      await pause(1000, end.signal);
    }
  })();
  await work().finally(() => end.abort());
  await using;
}

/** `lost`: the photos whose loss a plan has named. */
async function expectWhole(lost: readonly string[] = []) {
  const rows = (await until("the app", 180, () => inWeb("list"))).split("\n");
  expect(rows.filter((row) => row.startsWith("WITHOUT-FILE"))).toEqual([]);
  expect(acknowledged.filter((name) => !rows.includes(name))).toEqual(lost);
  acknowledged.splice(0, Infinity, ...acknowledged.filter((name) => !lost.includes(name)));
  await addPhoto();
}

async function expectNoPodRuns() {
  const phases = await kubectl("kc1", `-n ${namespace} get pods -l app -o jsonpath={..phase}`);
  expect(phases).not.toContain("Running");
}

/** Returns the ID of the run. */
async function backUp(): Promise<string> {
  expect(await resultOf("pvc", "backup", namespace)).toContain("Its pods paused");
  const last = (await resultOf("pvc", "list", namespace)).trim().split("\n").at(-1) ?? "";
  expect(last).toMatch(/2 PVCs .* complete +one moment/);
  return last.trim().slice(0, 8);
}

soakDescribe("an app with two PVCs", () => {
  const site = new PodSite();
  site.use();
  beforeAll(providePostgres, INSTALL_TIMEOUT_MS);

  test("it runs, and gets backups", async () => {
    site.addApp("album", manifests("album"));
    await site.set(SITE);
    await up();
    await until("the app", 300, addPhoto);
    site.edit(FILE, / +nodeSelector.*\n/g, "");
    const setUpBackups = await site.prepareBackups();
    await ok(setUpBackups());
    await expectWhole();
    await backUp();
  });

  test.each(WITH_AND_WITHOUT_KILL)("plain pulumi up renames it $how", async ({ isKilled }) => {
    const former = namespace;
    const next = `${former}-new`;
    const runs = await resultOf("pvc", "list", former);
    site.edit(FILE, /metadata: \{ name: album.*/, `metadata: { name: ${next} }`);
    site.edit(FILE, /namespace: [\w-]+/g, `namespace: ${next}`);
    expect(await failingUp()).toContain("pulumi-microvm/renamed-from");
    const word = `annotations: { pulumi-microvm/renamed-from: ${former} }`;
    site.edit(FILE, `{ name: ${next} }`, `{ name: ${next}, ${word} }`);
    namespace = next;
    await whileInUse(async () => {
      if (isKilled) {
        const made = `until k0s kubectl -n ${next} get pvc db >/dev/null 2>&1; do sleep 0.1; done`;
        await killWhen(startUp(), on("kc1", made));
        await expectWaiting(next);
        await expectNoPodRuns();
      }
      await up();
    }, [former, next]);
    await expectWhole();
    expect([await countVolumes(former), await countVolumes(next)]).toEqual([0, 2]);
    expect(await resultOf("pvc", "list", next)).toBe(runs);
    await expectNoChanges();
  });

  test.each(WITH_AND_WITHOUT_KILL)("it is rolled back $how", async ({ isKilled }) => {
    const run = await backUp();
    const volumes = await countVolumes(namespace);
    const later = await addPhoto();
    const running = startCli("pvc", "restore", namespace, "--to", run, "--yes");
    if (isKilled) {
      await killWhen(running, running.printed(/restoring \S+uploads/));
      await expectNoPodRuns();
      await resultOf(...(await expectWaiting(namespace)), "--yes");
    } else {
      expect(await ok(running.ended)).toContain("2 PVCs are restored, and each app is ready.");
    }
    expect(running.text()).toContain("They lose what was written after");
    await expectWhole([later]);
    expect(await countVolumes(namespace)).toBe(volumes + 2);
  });

  test.each(WITH_AND_WITHOUT_KILL)("it moves $how", async ({ isKilled }) => {
    const worker = isKilled ? "kw2" : "kw1";
    const move = [
      "pvc",
      "move",
      `${namespace}/db`,
      `${namespace}/uploads`,
      "--to",
      worker,
      "--yes",
    ];
    await whileInUse(async () => {
      if (isKilled) {
        const running = startCli(...move);
        await killWhen(running, running.printed(/copying \S+uploads/));
        await expectNoPodRuns();
        await expectWaiting(namespace);
      }
      expect(await resultOf(...move)).toContain("2 PVCs have moved, and each app is ready.");
    });
    await expectWhole();
    const nodes = await kubectl("kc1", `-n ${namespace} get pods -o jsonpath={..nodeName}`);
    expect(nodes).toBe(`${worker} ${worker}`);
  });

  // The cluster's last backup is that of the setup at first, so it knows none of these PVCs.
  test.each(WITH_AND_WITHOUT_KILL)("it is recovered from the bucket $how", async ({ isKilled }) => {
    await backUp();
    const later = await addPhoto();
    await reinstallHosts("hv1", "hv2");
    const running = startCli(...RECOVER);
    if (isKilled) {
      await killWhen(running, running.printed(/restoring \S+uploads/));
      await expectNoPodRuns();
      await resultOf(...RECOVER);
    } else {
      await ok(running.ended);
    }
    expect(running.text()).toMatch(RegExp(`${namespace}/db +from .*kw2`));
    await expectWhole([later]);
    await expectNoChanges();
  });
});
