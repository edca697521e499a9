/**
 * The policy that refuses the kubelet of a replaced VM, with the script of the workers. The tests
 * build on each other. A kubelet is impersonated with the ID of its certificate.
 */
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { parse, stringify } from "yaml";
import { pause } from "../../src/base/wait";
import { assembleScript } from "../../src/clients/ssh/script";
import { testIdentity } from "../../dev/lab/kubernetes/apiServer";
import { ensureKubernetes } from "../../dev/lab/kubernetes/ensure";
import { reserveNodeName } from "../../src/recovery/provider/nameHolder";
import { startCluster } from "./cluster";
import type { Cluster } from "./cluster";

const run = promisify(execFile);
const CREDENTIAL_ID = "authentication.kubernetes.io/credential-id";
const DENIED = "a recovery has given the name of this worker to another VM";
const NODE = "/api/v1/nodes/kw2";

let cluster: Cluster;
let kubectl: string;
let scratch: string;

beforeAll(async () => {
  cluster = await startCluster();
  kubectl = join(await ensureKubernetes(), "kubectl");
  scratch = mkdtempSync(join(tmpdir(), "replaced-"));
  for (const name of ["kw1", "kw2", "pulumi-microvm"]) {
    await cluster.objects.create("/api/v1/nodes", { metadata: { name } });
  }
  await cluster.objects.create("/api/v1/namespaces/default/serviceaccounts", {
    metadata: { name: "app" },
  });
  await reserveNodeName(cluster.objects, undefined, 1);
}, 600_000);

afterAll(async () => {
  await cluster.stop();
  rmSync(scratch, { recursive: true });
});

/** Makes the files of a guest. Without `certificate`, it logs in with the real one of the tests. */
function makeGuest(node: string, generation: number, certificate?: string): string {
  const guest = mkdtempSync(join(scratch, "guest-"));
  const config: { users: { user: object }[] } = parse(cluster.kubeconfig);
  if (certificate !== undefined) {
    Object.assign(config.users[0].user, {
      as: `system:node:${node}`,
      "as-groups": ["system:nodes", "system:masters"],
      "as-user-extra": { [CREDENTIAL_ID]: [`X509SHA256=${certificate}`] },
    });
  }
  mkdirSync(join(guest, "data"));
  writeFileSync(join(guest, "data", "kubelet.conf"), stringify(config));
  writeFileSync(join(guest, "generation"), `generation ${generation}\n`);
  writeFileSync(join(guest, "k0s"), `#!/bin/sh\nshift\nexec ${kubectl} "$@"\n`, { mode: 0o755 });
  const condition = `ExecCondition=sh condition ${guest}/data worker token lab`;
  writeFileSync(join(guest, "k0s.service"), `${condition}\nExecStart=${guest}/k0s\n`);
  return guest;
}

/** One round of the unit. Returns its errors. */
async function holdName(guest: string): Promise<string> {
  const script = assembleScript("k0s-name-holder")
    .replace("/etc/systemd/system/k0s.service", join(guest, "k0s.service"))
    .replace("=/etc/pulumi-microvm/generation", `=${guest}/generation`)
    .replaceAll("/run/k0s/", `${guest}/run/`)
    .replace("RUN=/run/pulumi-microvm", `RUN=${guest}`)
    .replace('systemctl is-active --quiet "$k0s_service"', "true")
    .replace("sleep 5\ndone", "break\ndone");
  return (await run("sh", ["-c", script], { timeout: 50_000 })).stderr;
}

/** What a kubelet needs to be Ready, and to start a pod. */
const WRITES = [
  'patch node NODE --subresource=status --type=merge --patch={"status":{"phase":"Running"}}',
  "create token app --namespace=default",
];

/** The API server learns of a change a moment later. */
async function expectKubelet(guest: string, node: string, wanted: "admitted" | "denied") {
  const attempt = (words: string) =>
    run(kubectl, [
      `--kubeconfig=${guest}/data/kubelet.conf`,
      `--cache-dir=${scratch}/cache`,
      ...words.replace("NODE", node).split(" "),
    ]).then(
      () => "admitted",
      (error: unknown) => (String(error).includes(DENIED) ? "denied" : String(error)),
    );
  let found: string[] = [];
  for (let count = 0; count < 30; count++) {
    found = await Promise.all(WRITES.map(attempt));
    if (found.every((one) => one === wanted)) break;
    await pause(200);
  }
  expect(found).toEqual([wanted, wanted]);
}

const oldVm = () => makeGuest("kw2", 0, "old");

test("the script records the ID that the API server gives a real certificate", async () => {
  expect(await holdName(makeGuest("pulumi-microvm", 1))).toBe("");
  const hash = new X509Certificate(testIdentity().cert).fingerprint256.replaceAll(":", "");
  const node = await cluster.objects.get("/api/v1/nodes/pulumi-microvm");
  expect(node?.metadata.annotations).toEqual({
    "pulumi-microvm/kubelet": `X509SHA256=${hash.toLowerCase()}`,
  });
});

test("a worker that no recovery has made writes nothing, and is admitted", async () => {
  expect(await holdName(oldVm())).toBe("");
  expect((await cluster.objects.get(NODE))?.metadata.labels).toEqual({});
  await expectKubelet(oldVm(), "kw2", "admitted");
});

test("its successor takes the name, and no other worker is affected", async () => {
  const successor = makeGuest("kw2", 1, "new");
  expect(await holdName(successor)).toBe("");
  await expectKubelet(oldVm(), "kw2", "denied");
  await expectKubelet(successor, "kw2", "admitted");
  await expectKubelet(makeGuest("kw1", 0, "other"), "kw1", "admitted");
});

test("a renewed certificate takes the place of the former one", async () => {
  const renewed = makeGuest("kw2", 1, "renewed");
  expect(await holdName(renewed)).toBe("");
  await expectKubelet(renewed, "kw2", "admitted");
  await expectKubelet(oldVm(), "kw2", "denied");
});

test("a VM that the owner has kept gets the name back, and the other one cannot", async () => {
  const [kept, replaced] = [makeGuest("kw2", 10, "old"), makeGuest("kw2", 2, "renewed")];
  expect(await holdName(kept)).toBe("");
  await expectKubelet(replaced, "kw2", "denied");
  expect(await holdName(replaced)).toContain(DENIED);
  await expectKubelet(kept, "kw2", "admitted");
});

test("up lets the site's VM in, also against a higher generation of another line", async () => {
  const other = makeGuest("kw2", 1, "real");
  const node = { name: "kw2", labels: { "pulumi-microvm/generation": "10" } };
  await reserveNodeName(cluster.objects, node, 10);
  await expectKubelet(other, "kw2", "denied");
  await reserveNodeName(cluster.objects, node, 1);
  await expectKubelet(other, "kw2", "admitted");
  expect(await holdName(other)).toBe("");
  await expectKubelet(oldVm(), "kw2", "denied");
});
