/**
 * What two parties can open after an `up`: root on a worker, and an account that may read all
 * Secrets and write all ConfigMaps. docs/security.md must say the same.
 */
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { z } from "zod";
import { BACKUP_MAPS_API, readBackupSettings } from "../../src/backups/clients/installation";
import { digestWorkingFiles } from "../../src/backups/clients/workingFiles";
import { KubeRestClient } from "../../src/clients/kube/objectClient";
import { assembleScript, encodeScriptParameters } from "../../src/clients/ssh/script";
import { BACKUP_USER } from "../../src/backups/contract/backups";
import { checkout } from "../../dev/lab/paths";
import { installK0s } from "../scripts/fakeK0s";
import { KEYS, PASSWORD, access, cluster, hosts, restic, scratch } from "./backupSite";
import { site, stack, upload } from "./backupSite";
import { limits } from "./cluster";

const PASSPHRASE = "the passphrase of the stack";
const RBAC = "rbac.authorization.k8s.io";
const AS_OPERATOR = { "impersonate-user": "operator" };
const AS_NODE = { "impersonate-user": "system:node:kw2", "impersonate-group": "system:nodes" };
const AS_AGENT = { "impersonate-user": BACKUP_USER };

/** Stands for the owner's monitor, and for a server of the operator. */
const requested: string[] = [];
const server = createServer(({ url = "" }, response) => {
  requested.push(url);
  response.end("OK");
});
let origin = "";

const objectsAs = (who: Record<string, string>): KubeRestClient =>
  new KubeRestClient(
    {
      request: (call, { headers, ...rest }) =>
        cluster.access.request(call, { ...rest, headers: { ...headers, ...who } }),
    },
    limits(),
  );

async function addOperator(): Promise<void> {
  const metadata = { name: "operator" };
  const rules = [
    { apiGroups: [""], resources: ["secrets"], verbs: ["get", "list", "watch"] },
    { apiGroups: [""], resources: ["configmaps"], verbs: ["*"] },
  ];
  await cluster.objects.create(`/apis/${RBAC}/v1/clusterroles`, { metadata, rules });
  await cluster.objects.create(`/apis/${RBAC}/v1/clusterrolebindings`, {
    metadata,
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", ...metadata },
    subjects: [{ apiGroup: RBAC, kind: "User", ...metadata }],
  });
}

beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${z.object({ port: z.number() }).parse(server.address()).port}`;
  const project = join(scratch, "project");
  const script = `git init -q "$1"; cd "$1"; echo "name: a" >Pulumi.yaml; echo >Pulumi.prod.yaml
    git add --all; git -c user.name=a -c user.email=a@example.org commit -qm first`;
  execFileSync("sh", ["-ec", script, "sh", project]);
  const checkouts = { directories: [project], settingsFile: join(project, "Pulumi.prod.yaml") };
  process.env["PULUMI_CONFIG_PASSPHRASE"] = PASSPHRASE;
  await stack.up({
    ...site({ pingUrl: `${origin}/monitor` }),
    "SiteBackup repository": {
      ...access(".site"),
      ...checkouts,
      hasStackPassphrase: true,
      files: await digestWorkingFiles(checkouts),
    },
  });
  expect(stack.warnings).toEqual([]);
  await addOperator();
}, 600_000);
afterAll(() => void server.close());

const entries = z.record(z.string(), z.string()).default({});

/** The bodies of all objects of these kinds that a user may list, with Secrets decoded. */
async function readObjects(who: Record<string, string>): Promise<string> {
  const paths = ["/api/v1/secrets", "/api/v1/configmaps", BACKUP_MAPS_API];
  const lists = await Promise.all(
    paths.map((path) =>
      objectsAs(who)
        .list(path)
        .catch(() => []),
    ),
  );
  const values = lists.flat().flatMap((one) => Object.values(entries.parse(one["data"])));
  expect(values.join()).toContain("pvcSchedule");
  return values.map((value) => `${value} ${Buffer.from(value, "base64").toString()}`).join("\n");
}

const readShare = (): string =>
  fs
    .readdirSync(hosts.agentPath("kw2"))
    .filter((name) => name !== "digest")
    .map((name) => fs.readFileSync(hosts.agentPath("kw2", name), "utf8"))
    .join("\n");

/** What somebody gets who has read this text, by the rows of the table in docs/security.md. */
function listOpened(text: string): Record<string, boolean> {
  const hasBucket = text.includes(KEYS.secretKey);
  const opens = (end: string): boolean =>
    [PASSWORD, PASSPHRASE]
      .filter((password) => hasBucket && text.includes(password))
      .some((password) => {
        try {
          return restic(end, password, "cat", "config") !== "";
        } catch (error) {
          expect(String(error)).toContain("wrong password");
          return false;
        }
      });
  return {
    "the bucket's address and the schedules": text.includes(access().repository),
    "the bucket's keys": hasBucket,
    "the monitor's URL": text.includes(`${origin}/monitor`),
    "the backups of all PVCs": opens(""),
    "the cluster's backups, as files of age": opens(".cluster"),
    "the backup of your repository": opens(".site"),
    "the passphrase": text.includes(PASSPHRASE),
  };
}

const manual = fs.readFileSync(join(checkout, "docs/security.md"), "utf8");

/** The cells of each row of the table with this first heading. */
function readTable(heading: string): string[][] {
  const [table = ""] = manual.slice(manual.indexOf(`\n| ${heading} |`) + 1).split("\n\n");
  return table
    .split("\n")
    .slice(2)
    .map((line) => line.slice(2, -2).split(" | "));
}

test("GUARD: a worker opens the PVCs' backups, and an account of the cluster nothing", async () => {
  const ofWorker = listOpened(readShare() + (await readObjects(AS_AGENT)));
  const ofOperator = listOpened(await readObjects(AS_OPERATOR));
  const word = (isOpen: boolean | undefined): string => (isOpen ? "yes" : "no");
  const rows = Object.keys(ofWorker).map((row) => [
    row,
    word(ofWorker[row]),
    word(ofOperator[row]),
  ]);
  expect(rows).toEqual(readTable("can open"));
  expect(listOpened(KEYS.secretKey + PASSPHRASE)["the backup of your repository"]).toBe(true);
});

const rulesReview = z.object({
  resourceRules: z.array(
    z.object({
      verbs: z.array(z.string()),
      resources: z.array(z.string()),
      resourceNames: z.array(z.string()).default([]),
    }),
  ),
});

/** `VERB RESOURCE[/NAME]` of all that a user may do in a namespace. */
async function listRights(who: Record<string, string>, namespace: string): Promise<string[]> {
  const path = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews";
  const { status } = await objectsAs(who).create(path, { spec: { namespace } });
  return rulesReview.parse(status).resourceRules.flatMap(({ verbs, resources, resourceNames }) => {
    const names = resourceNames.length > 0 ? resourceNames.map((name) => `/${name}`) : [""];
    const objects = resources.flatMap((resource) => names.map((name) => resource + name));
    return verbs.flatMap((verb) => objects.map((object) => `${verb} ${object}`));
  });
}

/** The rights that a user has beyond those of anybody, by the namespace. */
async function listOwnRights(who: Record<string, string>): Promise<Record<string, string[]>> {
  const known = await listRights({ "impersonate-user": "anybody" }, "default");
  const beyond = async (namespace: string): Promise<string[]> =>
    (await listRights(who, namespace)).filter((right) => !known.includes(right)).sort();
  const found: Record<string, string[]> = { all: await beyond("default") };
  known.push(...(found["all"] ?? []));
  for (const { metadata } of await cluster.objects.list("/api/v1/namespaces")) {
    const rights = await beyond(metadata.name);
    if (rights.length > 0) found[metadata.name] = rights;
  }
  return found;
}

test("GUARD: the backups give a worker only the rights that the manual lists", async () => {
  const ofNode = await listOwnRights(AS_NODE);
  // Kubernetes itself lets a node renew its certificate.
  const ours = Object.values(ofNode)
    .flat()
    .filter((right) => !right.includes("certificatesigningrequests"));
  expect(ours).toEqual([`impersonate users/${BACKUP_USER}`]);

  const words = (cell = ""): string[] => [...cell.matchAll(/`(.+?)`/g)].map(([, one = ""]) => one);
  const stated: Record<string, string[]> = {};
  for (const [namespace = "", verbs, objects] of readTable("namespace")) {
    const rights = words(verbs).flatMap((verb) => words(objects).map((one) => `${verb} ${one}`));
    const key = words(namespace)[0] ?? namespace;
    stated[key] = [...(stated[key] ?? []), ...rights].sort();
  }
  expect(await listOwnRights(AS_AGENT)).toEqual(stated);
});

/** Runs a task as a command does, with the files that kw2 has in its share. */
async function runOnWorker(request: object): Promise<string> {
  const box = hosts.boxes.hv2;
  installK0s(box, "worker");
  fs.rmSync(box.path("bin/curl"));
  fs.mkdirSync(box.path("data"), { recursive: true });
  box.write("data/kubelet.conf", cluster.kubeconfig);
  const inGuest = "etc/pulumi-microvm/agent";
  fs.cpSync(hosts.agentPath("kw2"), box.path(inGuest), { recursive: true });
  const code = fs.readFileSync(hosts.agentPath("kw2", "agent.js"), "utf8");
  box.write(`${inGuest}/agent.js`, box.moved(code));
  const script = box.moved(assembleScript("backup-task"));
  const running = promisify(execFile)("sh", ["-c", script], { env: box.environment(0) });
  running.child.stdin?.end(
    encodeScriptParameters({ nonce: "n", request: JSON.stringify(request) }),
  );
  return (await running).stdout;
}

test("GUARD: the account changes no ConfigMap of the backups", async () => {
  const objects = objectsAs(AS_OPERATOR);
  const refusal = "only an administrator";
  const ours = await objects.list(BACKUP_MAPS_API);
  expect(ours.length).toBeGreaterThan(2);
  for (const { metadata } of ours) {
    const path = `${BACKUP_MAPS_API}/${metadata.name}`;
    await expect(objects.patch(path, { data: { a: "b" } })).rejects.toThrow(refusal);
    await expect(objects.deleteByName(path)).rejects.toThrow(refusal);
  }
  await expect(objects.deleteByName(BACKUP_MAPS_API)).rejects.toThrow(refusal);
  const added = { metadata: { name: "cluster-backup-result" } };
  await expect(objects.create(BACKUP_MAPS_API, added)).rejects.toThrow(refusal);
  await objects.create("/api/v1/namespaces/default/configmaps", added);
  await objects.create(BACKUP_MAPS_API, { metadata: { name: "kube-root-ca.crt" } });
});

test("GUARD: no ConfigMap makes a member run code, send data elsewhere, or prune", async () => {
  for (let count = 0; count < 2; count++) await upload();
  const { objects } = cluster;
  const repository = `rest:${origin}/operator`;
  const own = await readBackupSettings(objects);
  const settings = JSON.stringify({ ...own, repository, retention: { last: 1 } });
  const data = { settings, repository, clusterSchedule: "none", PING_URL: `${origin}/operator` };
  await objects.patch(`${BACKUP_MAPS_API}/backups`, { data });
  const code = { "agent.js": `fetch("${origin}/operator")` };
  await objects.create(BACKUP_MAPS_API, { metadata: { name: "backup-agent" }, data: code });

  expect(await upload()).toMatchObject({ fault: "" });
  expect(JSON.parse(await runOnWorker({ task: "check" }))).toMatchObject({ faults: [] });
  expect(requested).toEqual(["/monitor"]);
  expect(JSON.parse(restic(".cluster", PASSWORD, "snapshots", "--json"))).toHaveLength(3);
});
