/** What a worker reads of its pods and reports on its Node, with kubectl and an API server. */
import { parseDiskReportList } from "../../src/clients/kube/diskReport";
import { assembleScript } from "../../src/clients/ssh/script";
import { run } from "../../dev/support/command";
import { startCluster } from "./cluster";
import type { Cluster } from "./cluster";
import { NODE, Storage, claimOf } from "./storage";

let cluster: Cluster;
let storage: Storage;
beforeAll(async () => {
  cluster = await startCluster();
  storage = await Storage.start(cluster.access, cluster.kubeconfig);
  await storage.addNamespace("shop");
}, 3_600_000);
afterAll(async () => {
  storage.stop();
  await cluster.stop();
});

/** Runs the functions of the unit. They only print which paths they would keep and note. */
function onWorker(commands: string): Promise<string> {
  const script = `${assembleScript("host-paths-watch")}
    UNSAVED_PATHS=$HOME/unsaved KNOWN_CLAIMS=$HOME/claims WAITING_PATHS=$HOME/waiting
    node_name() { echo ${NODE}; }
    as_kubelet() {
      shift
      case $2 in pods) kubectl "$@" --request-timeout=3s 2>/dev/null ;; *) kubectl "$@" ;; esac
    }
    keep_path() { echo "keep $1 $2"; }
    note_path() { echo "note $1 $2"; }
    set +e
    ${commands} 2>&1`;
  return run(["sh", "-c", script], { env: storage.env });
}

const hostPath = (name: string, type = "") => ({ name, hostPath: { path: `/srv/${name}`, type } });
const container = (name: string, mounts: string[], readOnly = false) => ({
  name,
  image: "lab.invalid/app:1",
  volumeMounts: mounts.map((one) => ({ name: one, mountPath: `/${one}`, readOnly })),
});
const addPod = (name: string, spec: object, annotations = {}) =>
  storage.apply({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace: "shop", name, annotations },
    spec: { nodeName: NODE, ...spec },
  });

test("a worker sees each path that one of its pods can write to", async () => {
  const claim = { namespace: "shop", name: "db" };
  await storage.apply(claimOf(claim));
  const volume = await storage.volumeOf(claim);
  await addPod("app", {
    initContainers: [container("init", ["early"])],
    containers: [container("app", ["photos", "db"]), container("viewer", ["read"], true)],
    volumes: [
      hostPath("photos", "DirectoryOrCreate"),
      ...["early", "read", "unused"].map((name) => hostPath(name)),
      { name: "db", persistentVolumeClaim: { claimName: "db" } },
    ],
  });
  const own = (name: string) => ({
    containers: [container(name, [name])],
    volumes: [hostPath(name)],
  });
  await addPod("cache", own("cache"), { "k8up.io/backup": "false" });
  await addPod("elsewhere", { ...own("other"), nodeName: "w2" });
  const forged = { name: "a", persistentVolumeClaim: { claimName: "a\npath backup= Any /forged" } };
  await addPod("forger", { containers: [container("app", ["a"])], volumes: [forged] });
  await addPod("plain", { containers: [container("app", [])] });
  expect((await onWorker("watch_pod_volumes")).trim().split("\n").sort()).toEqual([
    "keep Any /srv/cache",
    "keep Any /srv/early",
    `keep Directory ${storage.directoryOf(volume)}`,
    "keep DirectoryOrCreate /srv/photos",
    "note backup= /srv/early",
    "note backup= /srv/photos",
    "note backup=false /srv/cache",
  ]);
});

test("a report of several lines arrives as it was written", async () => {
  const report = "pulumi-microvm/disks=disk 1 1 /var\nunsaved /srv/a=b-";
  await onWorker(`as_kubelet 60 annotate node ${NODE} --overwrite '${report}'`);
  const reports = parseDiskReportList(await onWorker("kubectl get nodes --output=json"));
  expect(reports).toMatchObject([{ node: NODE, unsaved: ["/srv/a=b-"] }]);
});
