/** Our pods start and reach the store wherever those of K8up do. */
import { once } from "node:events";
import { readFileSync, statSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer } from "node:tls";
import { parseDocument } from "yaml";
import { podsApiPath } from "../../../clients/kube/podPaths";
import { PV_API, getPersistentVolume } from "../../../clients/kube/volumes";
import { CERTIFICATES, testIdentity } from "../../../lab/kubernetes/apiServer";
import { freePorts } from "../../../lab/machines/freePorts";
import { claimSpec, podSpec, soon } from "../storage";
import { TAINTED, backups } from "./harness";
import { BackupNamespace, NEW_SCHEDULE } from "./namespace";

const FILES = { file: "rows" };

/** Serves the store with TLS, only to clients with a certificate. */
async function serveWithTls() {
  const [cert, key] = ["crt", "key"].map((one) =>
    readFileSync(join(CERTIFICATES, `server.${one}`)),
  );
  const server = createServer({ cert, key, ca: testIdentity().ca, requestCert: true }, (client) => {
    pipeline(client, connect(backups.storePort, "127.0.0.1"), client, () => undefined);
  });
  const [port] = await freePorts(1);
  await once(server.listen(port, "127.0.0.1").unref(), "listening");
  return { server, origin: `https://127.0.0.1:${port}` };
}

async function expectOnTaintedNode(space: BackupNamespace) {
  const volume = await getPersistentVolume(
    backups.objects,
    await backups.storage.volumeOf(space.claim("data")),
  );
  expect(JSON.stringify(volume?.spec.nodeAffinity)).toContain(`["${TAINTED.node}"]`);
  expect(await space.read("data")).toEqual(FILES);
}

export function testPodSettings() {
  test.concurrent("under a quota, with a client certificate", async () => {
    const { server, origin } = await serveWithTls();
    const schedule = parseDocument(NEW_SCHEDULE);
    const tlsOptions = { caCert: "/tls/ca", clientCert: "/tls/cert", clientKey: "/tls/key" };
    schedule.setIn(["spec", "backend", "tlsOptions"], tlsOptions);
    schedule.addIn(["spec", "backend", "volumeMounts"], { name: "tls", mountPath: "/tls" });
    schedule.addIn(["spec", "backup", "volumes"], { name: "tls", secret: { secretName: "tls" } });
    // The limit of the processor comes from the operator.
    schedule.setIn(["spec", "resourceRequirementsTemplate"], { limits: { memory: "1Gi" } });
    const space = await BackupNamespace.create("with-quota", {
      origin,
      schedule: schedule.toString(),
    });
    const { ca, cert, key } = testIdentity();
    await space.add("v1", "Secret", "tls", { stringData: { ca, cert, key } });
    const allowClaims = async (persistentvolumeclaims: string) => {
      const hard = { "limits.cpu": "1", "limits.memory": "9Gi", persistentvolumeclaims };
      await space.add("v1", "ResourceQuota", "all", { spec: { hard } });
      await soon("the quota", async () => {
        const quota = await backups.objects.get("/api/v1/namespaces/with-quota/resourcequotas/all");
        return JSON.stringify(quota?.status).includes(JSON.stringify(hard));
      });
    };
    await allowClaims("1");
    await space.addClaim("data", FILES);
    await space.backUp();

    await space.lose("data");
    await space.write("data", { file: "lost" });
    expect(await space.restore("data", 1)).toMatch(/exceeded quota[^]*needs a second PVC/);
    await allowClaims("2");
    await space.restore("data");
    expect(await space.read("data")).toEqual(FILES);
    server.close();
  });

  test.concurrent("with a PodConfig, in a namespace that forbids root", async () => {
    const space = await BackupNamespace.create("no-root");
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await backups.objects.patch("/api/v1/namespaces/no-root", { metadata: { labels } });
    const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } };
    const template = { spec: { containers: [{ name: "any", securityContext }] } };
    await space.add("k8up.io/v1", "PodConfig", "strict", { spec: { template } });
    await space.patchSchedule({
      podConfigRef: { name: "strict" },
      podSecurityContext: {
        runAsUser: 1000,
        runAsNonRoot: true,
        seccompProfile: { type: "RuntimeDefault" },
      },
    });
    await space.addClaim("data", FILES);
    await space.backUp();
    await space.replaceClaim("data");
    expect(await space.restore("data")).toContain("no-root forbids root");
    expect(await space.read("data")).toEqual(FILES);
    expect(statSync(join(await space.directoryOf("data"), "file")).uid).toBe(1000);
  });

  test.concurrent("on a tainted node, without a pod of the app", async () => {
    const space = await BackupNamespace.create("scaled-down");
    const annotations = { "volume.kubernetes.io/selected-node": TAINTED.node };
    const tolerations = [{ key: TAINTED.key, operator: "Exists" }];
    await space.addClaim("data", FILES, { metadata: { annotations } });
    await space.addApp("app", "data", { tolerations });
    await space.backUp();
    await backups.storage.delete(podsApiPath(space.name));
    await space.lose("data");
    await space.write("data", { file: "lost" });
    await space.restore("data");
    await expectOnTaintedNode(space);

    // In a new cluster, the claim has no volume, and only the Deployment knows the node.
    await backups.storage.deleteClaim(space.claim("data"));
    await space.add("v1", "PersistentVolumeClaim", "data", { spec: claimSpec("1Mi", "late") });
    const labels = { app: "db" };
    const nodeSelector = { "kubernetes.io/hostname": TAINTED.node };
    const spec = {
      ...podSpec({ name: "data", persistentVolumeClaim: { claimName: "data" } }),
      tolerations,
      nodeSelector,
    };
    await space.add("apps/v1", "Deployment", "db", {
      spec: {
        replicas: 0,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec },
      },
    });
    await space.restore("data");
    await expectOnTaintedNode(space);
  });

  test.concurrent("on a network volume, beside an app with hard anti-affinity", async () => {
    const space = await BackupNamespace.create("on-network");
    for (const name of ["network-1", "network-2"]) {
      const spec = {
        storageClassName: "network",
        accessModes: ["ReadWriteOnce"],
        capacity: { storage: "1Mi" },
        csi: { driver: "network.example.org", volumeHandle: name },
      };
      await backups.objects.create(PV_API, { metadata: { name }, spec });
    }
    await space.add("v1", "PersistentVolumeClaim", "data", { spec: claimSpec("1Mi", "network") });
    await space.write("data", FILES);
    const apart = {
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchLabels: { app: "db" } },
    };
    const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [apart] };
    await space.addApp("db", "data", { affinity: { podAntiAffinity } });
    await space.backUp();
    await space.lose("data");
    await space.write("data", { file: "lost" });
    await space.restore("data");
    expect(await space.read("data")).toEqual(FILES);
  });
}
