/** The apps whose PVCs the benchmark backs up. Pure. */

export const NAMESPACE = "bench";

/** 2 GB of SQLite beside 200,000 quiet files. It then commits 100 random changes a second. */
export const DATABASE = `
import os, random, sqlite3, time
for n in range(200_000):
    os.makedirs(f"/data/files/{n // 1000}", exist_ok=True)
    open(f"/data/files/{n // 1000}/{n}", "w").write(str(n))
db = sqlite3.connect("/data/app.db", autocommit=True)
db.execute("pragma journal_mode = wal")
db.execute("create table rows (id integer primary key, data blob)")
for _ in range(50):
    db.execute("with n(i) as (select 1 union all select i + 1 from n where i < 10000) "
               "insert into rows (data) select randomblob(3900) from n")
open("/data/ready", "w").close()
while True:
    db.execute("update rows set data = randomblob(3900) where id = ?", [random.randint(1, 500_000)])
    time.sleep(0.01)`;

export const IDLE = 'import time; open("/data/ready", "w").close(); time.sleep(1e9)';

export const claimManifest = (name: string): object => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name, namespace: NAMESPACE },
  spec: {
    storageClassName: "openebs-hostpath",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Mi" } },
  },
});

/** A pod with new PVCs. The first one is at /data. It is ready when that has the file `ready`. */
export function appManifests(node: string, program: string, claims: readonly string[]): object[] {
  const container = {
    name: "app",
    image: "python:3",
    command: ["python3", "-c", program],
    readinessProbe: { exec: { command: ["test", "-e", "/data/ready"] }, periodSeconds: 3 },
    volumeMounts: claims.map((name, index) => ({ name, mountPath: `/data${index || ""}` })),
  };
  const spec = {
    nodeSelector: { "kubernetes.io/hostname": node },
    terminationGracePeriodSeconds: 0,
    containers: [container],
    volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
  };
  const metadata = { name: claims[0], namespace: NAMESPACE };
  return [...claims.map(claimManifest), { apiVersion: "v1", kind: "Pod", metadata, spec }];
}
