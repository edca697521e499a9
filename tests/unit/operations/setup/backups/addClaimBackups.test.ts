/** `claims add-backups` in a Git repository, with stand-ins for Pulumi and sops. */
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { parse, parseAllDocuments, parseDocument } from "yaml";
import { kubeYamlDocument } from "../../../../../operations/setup/backups/manifests";
import { messageWithRemedy } from "../../../../../operations/terminal/errors";
import { ageKeyOf } from "../../../../../contract/age";
import { loadStackSite } from "../../../../../site/stack";
import { place, run } from "../../../cli/standIns";
import type { Result } from "../../../cli/standIns";
import { S3, SCHEDULE, SECRET, addApp, git, read, siteFile, useTreeWithApp } from "./treeWithApp";

useTreeWithApp();

const add = (...words: string[]): Promise<Result> =>
  run("-s", "prod", "claims", "add-backups", ...words);

const coveredNamespaces = (): unknown[] =>
  parseAllDocuments(read("case/tree/prod/claim-backups.yaml"), { version: "1.1" })
    .flatMap((one) => one.getIn(["spec", "targetNamespace"]) ?? [])
    .filter((name) => name !== "k8up");

test("commits only its files, and gives the secrets only to the input of sops", async () => {
  writeFileSync(place("case/notes"), "");
  git("add", "notes");
  const { failure, out } = await add(S3);
  expect(failure).toBeUndefined();
  expect(out).toMatch(/backups\/site\.prod\n[^]*backup setup/);
  expect(git("status", "--porcelain")).toBe("A  notes\n");
  expect(parse(read(SCHEDULE))).toMatchObject({
    spec: {
      backend: { s3: { bucket: "backups/${CLAIM_BACKUP_PATH}" } },
      podSecurityContext: { runAsUser: 0 },
    },
  });
  expect(parse(read("sops-input"))).toMatchObject({
    stringData: { AWS_SECRET_ACCESS_KEY: SECRET },
  });
  const [password = ""] = /[0-9a-f]{48}/.exec(read("sops-input")) ?? [];
  for (const secret of [password, "${c}"]) {
    expect(out + read("sops-arguments") + git("show")).not.toContain(secret);
  }
});

test("a repeated command keeps the password and the address, and adds new namespaces", async () => {
  await add(S3);
  const credentials = read("sops-input");
  expect((await add(S3)).out).toContain("needs no change");
  expect(String((await add(`${S3}other`)).failure)).toContain("has another address");
  addApp("no");
  expect((await add()).failure).toBeUndefined();
  expect(coveredNamespaces()).toEqual(["shop", "no"]);
  expect(read("sops-input")).toBe(credentials);
});

test("the URL goes only to sops, under the name of its stack", async () => {
  expect((await add(S3)).out).toContain("BACKUP_PING_URL='URL'");
  process.env["BACKUP_PING_URL"] = "https://monitor.example.org/hunter2?a=${b}";
  const { out, failure } = await add();
  expect(failure).toBeUndefined();
  expect(parse(read("sops-input"))).toMatchObject({
    stringData: { "site.prod": process.env["BACKUP_PING_URL"] },
  });
  expect(git("show", "--stat")).toContain("ping.sops.yaml");
  expect(out + read("sops-arguments") + git("show")).not.toContain("hunter2");
});

test.each(["hunter2", 'https://a.example.org/hunter2"'])("the URL %s is refused", (url) => {
  process.env["BACKUP_PING_URL"] = url;
  return expectRefusal([S3], "BACKUP_PING_URL is not a valid URL");
});

test("the cluster gets backups for the keys of the credentials, beside its own", async () => {
  const [ofStack, ofUser] = [1, 2].map((byte) => ageKeyOf(new Uint8Array(32).fill(byte)));
  const load = () => loadStackSite({ file: siteFile(), stack: "prod" }).model;
  await add(S3);
  appendFileSync(
    place("case/tree/claim-backups/prod/namespace/credentials.sops.yaml"),
    `sops: { age: [{ recipient: ${ofStack} }] }\n`,
  );
  expect(load().cluster?.backup).toEqual({ recipients: [ofStack], keep: 7, schedule: "daily" });

  const own = { recipients: [ofUser], keep: 3, schedule: "weekly" };
  const document = parseDocument(readFileSync(siteFile(), "utf8"));
  document.setIn(["cluster", "backup"], own);
  writeFileSync(siteFile(), document.toString());
  expect(load().cluster?.backup).toEqual({ ...own, recipients: [ofUser, ofStack] });
  expect(load().gitOps?.settings).toMatchObject({ CLUSTER_BACKUP_SCHEDULE: "weekly" });

  // As in a tree of 0.11.0.
  rmSync(place("case/tree/claim-backups/prod/check"), { recursive: true });
  expect(load().cluster?.backup).toEqual(own);
});

function editSite(path: string, value: unknown) {
  const document = parseDocument(readFileSync(siteFile(), "utf8"));
  document.setIn(path.split("."), value);
  writeFileSync(siteFile(), document.toString());
  return loadStackSite({ file: siteFile(), stack: "prod" }).model.gitOps?.settings;
}

test("the check expects no backup of imported controllers, and no stopped member", async () => {
  editSite("vms.kc1.import", true);
  expect((await add(S3)).out).toContain("All controllers are imported");
  const worker = { hypervisor: "hv1", profile: "all", role: "worker" };
  editSite("vms.kw2", { ...worker, ip: "192.0.2.32", running: false, hostName: "spare" });
  const hostKey =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
  const host = { address: "192.0.2.12", nic: "eno1", hostIp: "192.0.2.12/24", ssh: { hostKey } };
  editSite("hypervisors.hv2", { ...host, maintenance: true });
  expect(editSite("vms.kw3", { ...worker, hypervisor: "hv2", ip: "192.0.2.33" })).toMatchObject({
    CLUSTER_BACKUP_SCHEDULE: "none",
    STOPPED_CLUSTER_MEMBERS: "spare/kw3",
  });
});

test("the check follows the times and the certificates of an edited schedule", async () => {
  await add(S3);
  const schedule = parseDocument(read(SCHEDULE));
  schedule.setIn(["spec", "backup", "schedule"], "0 3 * * 1-5");
  schedule.addIn(["spec", "backup", "volumes"], { name: "tls", configMap: { name: "nas" } });
  schedule.addIn(["spec", "backend", "volumeMounts"], { name: "tls", mountPath: "/tls" });
  schedule.setIn(["spec", "backend", "tlsOptions"], { caCert: "/tls/ca.crt" });
  schedule.deleteIn(["spec", "prune"]);
  writeFileSync(place(SCHEDULE), schedule.toString());
  await add();
  const generated = read("case/tree/claim-backups/prod/check/generated.yaml");
  expect(generated).toContain('claimHours: "78"');
  expect(generated).toContain('retention: ""');
  expect(generated).toContain("giteaClaim: gitea/gitea-shared-storage");
  expect(generated).toContain("RESTIC_CACERT configmap nas ca.crt");
});

test("a tree of 0.10.0 is renewed, and keeps the user's edits", async () => {
  await add(S3);
  const own = "case/tree/claim-backups/prod";
  for (const file of ["operator/upkeep", "operator/generated", "namespace/generated"]) {
    rmSync(place(`${own}/${file}.yaml`));
  }
  const released = readFileSync(
    `${__dirname}/../../../../fixtures/claim-backups/0.10.0/schedule.yaml`,
    "utf8",
  );
  const edited = released.replace(
    '"@daily-random"',
    '"0 3 * * *" # at night\n    volumes: &tls [{ name: tls }]',
  );
  writeFileSync(place(SCHEDULE), `${edited}  check: { schedule: "@weekly", volumes: *tls }\n`);
  writeFileSync(place(`${own}/operator/kustomization.yaml`), "resources: [k8up.yaml]\n");
  git("add", ".");
  git("commit", "--quiet", "--message=released");

  expect((await add()).failure).toBeUndefined();
  const wrapper = { name: "restic-wrapper" };
  const volumes = [{ name: "tls" }, wrapper];
  expect(parse(read(SCHEDULE))).toMatchObject({
    spec: {
      backend: { volumeMounts: [wrapper] },
      backup: { volumes, activeDeadlineSeconds: 30 * 86400 },
      check: { volumes },
      prune: { volumes: [wrapper] },
    },
  });
  expect(read(SCHEDULE)).toContain('"0 3 * * *" # at night');
  expect(read(SCHEDULE)).not.toContain("12 hours");
  expect(read(`${own}/operator/kustomization.yaml`)).toContain("generated.yaml, upkeep.yaml");
  expect(git("status", "--porcelain")).toBe("");
  expect((await add()).out).toContain("needs no change");
});

test("it warns of databases, and of a claim that K8up cannot mount", async () => {
  const block = (name: string, annotations = {}) =>
    kubeYamlDocument({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name, namespace: "shop", annotations },
      spec: { volumeMode: "Block" },
    });
  appendFileSync(
    place("case/tree/prod/apps.yaml"),
    block("disk") +
      block("swap", { "k8up.io/backup": "false" }) +
      block("logs", { "k8up.io/backup": "yes" }),
  );
  const { out } = await add(S3);
  expect(out).toMatch(/database write dumps[^]*backups\.md#databases/);
  expect(out).toMatch(/warning: shop\/disk makes the backups .*\n.*volumeMode: Block/);
  expect(out).toMatch(/warning: shop\/logs gets no backups.\n.*"yes"/);
  expect(out).not.toContain("swap");
});

test("claims password prints the password that add-backups has encrypted", async () => {
  const password = () => run("-s", "prod", "claims", "password");
  expect((await password()).failure).toMatchObject({ exitCode: 2 });
  await add(S3);
  appendFileSync(
    place("case/tree/claim-backups/prod/namespace/credentials.sops.yaml"),
    "sops: { mac: m }\n",
  );
  writeFileSync(place("sops"), `#!/bin/sh\ncat '${place("sops-input")}'\n`);
  writeFileSync(place("before"), '[ "$2" != get ] || exec echo key');
  const write = jest.spyOn(process.stdout, "write").mockReturnValue(true);
  const { failure } = await password();
  const written = write.mock.calls.flat();
  write.mockRestore();
  expect(failure).toBeUndefined();
  expect(written).toEqual([`${/[0-9a-f]{48}/.exec(read("sops-input"))?.[0]}\n`]);
});

test("a restic server, in a tree whose root lists its files", async () => {
  const file = "case/tree/prod/kustomization.yaml";
  writeFileSync(place(file), "resources:\n  - apps.yaml # ours\n");
  expect(String((await add("rest:https://nas:8000")).failure)).toContain("uncommitted changes");
  git("add", ".");
  git("commit", "--quiet", "--message=list");
  await add("rest:https://nas:8000");
  expect(read(file)).toBe("resources:\n  - apps.yaml # ours\n  - claim-backups.yaml\n");
  expect(read(SCHEDULE)).toContain("rest:https://nas:8000/${CLAIM_BACKUP_PATH}");
  expect(git("status", "--porcelain")).toBe("");
});

async function expectRefusal(words: string[], says: string): Promise<void> {
  const { failure } = await add(...words);
  expect(failure).toMatchObject({ exitCode: 2 });
  expect(messageWithRemedy(failure)).toContain(says);
  expect(messageWithRemedy(failure)).not.toContain("hunter2");
  expect(git("ls-files", "--cached", "--others")).not.toContain("claim-backups");
}

test.each([
  [[], "no backups of PVCs yet"],
  [["s3://bucket"], "is not valid"],
  [["s3:https://host/${A}"], "is not valid"],
  [["s3:https://host/"], "has no bucket"],
  [["rest:http://localhost:8000"], "the pod itself"],
  [["rest:https://me:hunter2@host"], "must not contain credentials"],
])("the address %j is refused", expectRefusal);

test("AWS_SECRET_ACCESS_KEY does not replace a missing BACKUP_SECRET_KEY", async () => {
  Object.assign(process.env, { BACKUP_SECRET_KEY: "", AWS_SECRET_ACCESS_KEY: "hunter2" });
  await expectRefusal([S3], "Export BACKUP_SECRET_KEY");
});

test("nothing is written if sops fails", async () => {
  writeFileSync(place("sops"), "#!/bin/sh\necho no matching creation rules >&2; exit 1\n");
  await expectRefusal([S3], "no matching creation rules");
});

test("a namespace that forbids root is refused by name, and else left out", async () => {
  addApp("vault", { "pod-security.kubernetes.io/enforce": "restricted" });
  await expectRefusal([S3, "-n", "vault"], "vault forbids pods that run as root");
  expect((await add(S3)).out).toContain("vault is left out");
  expect(coveredNamespaces()).toEqual(["shop"]);
});

test.each([
  ["backup", "0 3 * * 7"],
  ["prune", "0 3 * * SAT-SUN"],
])("a %s at %s, which K8up would never start, is refused with its line", async (job, when) => {
  await add(S3);
  const schedule = parseDocument(read(SCHEDULE));
  schedule.setIn(["spec", job, "schedule"], when);
  writeFileSync(place(SCHEDULE), schedule.toString());
  const line =
    read(SCHEDULE)
      .split("\n")
      .findIndex((text) => text.includes(when)) + 1;
  const head = git("rev-parse", "HEAD");
  const { failure } = await add();
  expect(failure).toMatchObject({ exitCode: 2 });
  expect(messageWithRemedy(failure)).toContain(
    `schedule.yaml:${line}: K8up would never start the ${job}`,
  );
  expect(git("rev-parse", "HEAD")).toBe(head);
});
