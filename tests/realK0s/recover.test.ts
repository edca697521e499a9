/**
 * The real k0s in TEST_K0S, from the first `up` through the loss of the only controller's host.
 * hv1 has kc1 and kw1, and kw2 survives on hv2. The tests build on each other.
 */
import { X509Certificate } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseDocument } from "yaml";
import { DAY_MS } from "../../src/base/wait";
import { imageOf } from "../../dev/lab/realK0s/images";
import { realK0sDirectory, siteFileIn } from "../../dev/lab/realK0s/site";
import { caFingerprint, expectMembers, kubectl } from "../lab/cluster";
import { awaitBuilt, bootId, execute, expectNoChanges } from "../lab/lab";
import { lab, ok, on, program, until } from "../lab/lab";
import { followScreen, killHost } from "../lab/losses";

const binary = process.env["TEST_K0S"];
if (binary === undefined) throw new Error("TEST_K0S is not set. Run: npm run test:k0s -- PATH");

const MEMBERS = { controllers: ["kc1"], workers: ["kw1", "kw2"] };
const PKI = "/var/lib/k0s/pki";
const CURL = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60"];

awaitBuilt("k0s");
// The site would keep the edits of an earlier run.
beforeAll(() => rmSync(realK0sDirectory, { recursive: true, force: true }));

function editSite(changes: Record<string, unknown>): void {
  const file = siteFileIn(realK0sDirectory);
  const site = parseDocument(readFileSync(file, "utf8"));
  for (const [path, value] of Object.entries(changes)) site.setIn(path.split("."), value);
  writeFileSync(file, site.toString());
}

/** Writes a key to where `recover` looks for it. Returns its recipient. */
async function makeBackupKey(): Promise<string> {
  process.env["XDG_CONFIG_HOME"] = realK0sDirectory;
  const key = join(realK0sDirectory, "pulumi-microvm", "backup-key.txt");
  mkdirSync(dirname(key));
  await execute("age-keygen", "-o", key);
  return (await execute("age-keygen", "-y", key)).trim();
}

/** Each call writes to the volume of kw2. */
const visitCounter = () =>
  until("the counter", 300, () => execute(...CURL, "http://198.18.0.32:8080"));

/** A restored API says Running of pods that are gone. Only a kubelet can answer with the log. */
const awaitLog = (pod: string) =>
  until(`the log of ${pod}`, 300, () => kubectl("kc1", `logs ${pod}`));

const listPodsOnKw2 = () => on("kw2", "ls /var/lib/k0s/kubelet/pods");

/** Checks every certificate of the controller. Only the login of our commands ends earlier. */
async function expectTenYearCertificates(): Promise<void> {
  const years: Record<string, number> = {};
  for (const file of (await on("kc1", `find ${PKI} -name '*.crt' -printf '%P\\n'`)).split("\n")) {
    const { validTo } = new X509Certificate(await on("kc1", `cat ${PKI}/${file}`));
    years[file] = Math.round((Date.parse(validTo) - Date.now()) / (365 * DAY_MS));
  }
  expect(years).toMatchObject({ "ca.crt": 10, "server.crt": 10, "etcd/peer.crt": 10 });
  expect(Object.entries(years).filter(([, left]) => left !== 10)).toEqual([
    ["pulumi-microvm.crt", 2],
  ]);
}

let ca: string;
let latePodId: string;

test("one up leads to a cluster with a running pod, and to an empty preview", async () => {
  expect(await ok(lab(["--k0s", binary]))).toContain("hello from");
  ca = await caFingerprint("kc1");
  await expectMembers("kc1", { ...MEMBERS, ca });
  await expectNoChanges();
});

test("with the configuration of our module, certificates last ten years", () =>
  expectTenYearCertificates());

test("an app writes to a local volume", async () => {
  await on("kw2", "mkdir -p /var/openebs/local/visits");
  const apps = readFileSync(join(__dirname, "apps.yaml"), "utf8");
  await ok(lab(["ssh", "kc1", "k0s kubectl apply -f -"], apps));
  expect(await visitCounter()).toContain("visit 1.");
  await awaitLog("deployment/web");
});

test("an up adds backups, and restarts the worker with its data", async () => {
  const boot = await bootId("kw2");
  editSite({
    "cluster.backup": { recipients: [await makeBackupKey()] },
    "vms.kw2.memory": "256MiB",
  });
  await ok(program("up", "--yes"));
  expect(await bootId("kw2")).not.toBe(boot);
  expect(await visitCounter()).toContain("visit 2.");
});

test("the cluster is backed up, and then gets another pod", async () => {
  await kubectl("kc1", "create configmap before-backup --from-literal=text=saved");
  await ok(program("backup"));
  const onKw2 = JSON.stringify({ spec: { nodeName: "kw2" } });
  await kubectl("kc1", `run too-late --image=${imageOf("app")} --overrides='${onKw2}'`);
  await awaitLog("too-late");
  latePodId = await kubectl("kc1", "get pod too-late -o jsonpath={.metadata.uid}");
  expect(await listPodsOnKw2()).toContain(latePodId);
});

test("the controller's host dies: one edit and recover lead to an empty preview", async () => {
  await killHost("hv1");
  expect(await visitCounter()).toContain("visit 3.");
  const text = await followScreen(["status"], (screen) => {
    expect(screen).toContain("forget: true");
    editSite({
      "hypervisors.hv1.forget": true,
      "vms.kc1.hypervisor": "hv2",
      "vms.kw1.hypervisor": "hv2",
    });
    return Promise.resolve();
  });
  expect(text).toMatch(/default\/visits .*kw2/);
});

test("the cluster has its CA, its members and the objects of the backup", async () => {
  await expectMembers("kc1", { ...MEMBERS, ca });
  expect(await kubectl("kc1", "get configmap before-backup -o jsonpath={.data.text}")).toBe(
    "saved",
  );
  expect(await kubectl("kc1", "get pods -o name")).not.toContain("too-late");
});

test("both workers run the pods of the backup, and not the later one", async () => {
  for (const app of ["hello", "web", "counter"]) await awaitLog(`deployment/${app}`);
  await until("the end of the later pod", 300, async () =>
    (await listPodsOnKw2()).includes(latePodId) ? undefined : true,
  );
});

test("a new pod finds every write in the volume, also that after the backup", async () => {
  await kubectl("kc1", "delete pods --selector=app=counter --timeout=5m");
  expect(await visitCounter()).toContain("visit 4.");
});

test("the certificates of the new controller last ten years", () => expectTenYearCertificates());

test("status finds no fault", () => until("a healthy site", 120, () => ok(program("status"))));
