/** The resource `Backups`, with a real API server, restic and S3 server. */
import * as fs from "node:fs";
import { errorText } from "../../src/base/errors";
import { buildHolderSpec } from "../../src/backups/clients/holder";
import { BACKUP_MAPS_API, readBackupSettings } from "../../src/backups/clients/installation";
import { Applier } from "../../src/clients/kube/apply";
import { BACKUP_USER } from "../../src/backups/contract/backups";
import { OWN_FIELD_MANAGER } from "../../src/contract/names";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { KEYS, PASSWORD, cluster, dataOf, deadBucket, hosts, inBucket } from "./backupSite";
import { restic, site, stack, upload } from "./backupSite";
import { limits } from "./cluster";

const settingsOf = (vm: string): unknown =>
  JSON.parse(fs.readFileSync(hosts.agentPath(vm, "settings.json"), "utf8"));

describe("Backups", () => {
  test("a bucket that is down blocks nothing, and stays pending", async () => {
    const down = site({ repository: `${deadBucket}/site.prod`, isTemporary: true });
    await stack.up(down);
    expect(stack.warnings).toEqual([
      expect.stringMatching(/credentials of the backups are not checked.*refused/),
      expect.stringContaining("The next up tries again"),
    ]);
    expect(await stack.preview(down)).toEqual(["Backups backups pending"]);
  });

  test("up stores the settings and the keys, and creates the repositories", async () => {
    await stack.up(site({ pingUrl: "https://monitor.example.org/a" }));
    expect(stack.warnings).toEqual([]);
    expect(fs.readdirSync(inBucket()).filter((name) => name.startsWith("site"))).toEqual([
      "site.prod",
      "site.prod.cluster",
    ]);
    expect(await readBackupSettings(cluster.objects)).toMatchObject({ checkDays: 28 });
    expect(settingsOf("kw1")).toMatchObject({
      settings: await readBackupSettings(cluster.objects),
      credentials: { RESTIC_PASSWORD: PASSWORD, AWS_SECRET_ACCESS_KEY: KEYS.secretKey },
      pingUrl: "https://monitor.example.org/a",
    });
    await stack.up(site());
    expect(settingsOf("kw1")).not.toHaveProperty("pingUrl");
    expect(await stack.preview(site())).toEqual([]);
  });

  test.each([
    [{ password: "typo" }, /wrong password[^]*backup setup/],
    [{ secretKey: "typo" }, /right keys of the bucket/],
  ])("GUARD: a preview refuses %j", async (typo, error) => {
    await expect(stack.dryRun(site(typo)).catch(errorText)).resolves.toMatch(error);
  });

  test("drift is repaired, another agent too, and the result of the check stays", async () => {
    const result = { data: { result: "{}" } };
    await cluster.request("PATCH", `${BACKUP_MAPS_API}/backup-check-result`, result);
    await cluster.request("PATCH", `${BACKUP_MAPS_API}/backups`, { data: { settings: "" } });
    fs.writeFileSync(hosts.agentPath("kw2", "agent.js"), "");
    expect(await stack.preview(site())).toEqual([
      "Backups backups changed",
      "Backups backups outdatedVms",
    ]);
    await stack.up(site());
    expect(await stack.preview(site())).toEqual([]);
    expect(await dataOf("backup-check-result")).toEqual(result.data);
  });

  test("a controller uploads with these settings, and never creates a repository", async () => {
    expect(await upload()).toMatchObject({ name: "a.tar.gz.age", fault: "" });
    expect(restic(".cluster", PASSWORD, "dump", "latest", "a.tar.gz.age")).toBe("archive");
    fs.rmSync(inBucket("site.prod.cluster"), { recursive: true });
    expect(JSON.stringify(await upload())).toContain("repository does not exist");
  });

  test("a controller without the keys records that", async () => {
    expect(JSON.stringify(await upload("web"))).toContain("does not have the keys of the bucket");
  });

  test("GUARD: a wiped repository is not begun anew", async () => {
    await stack.up(site({ checkDays: 7 }));
    expect(fs.existsSync(inBucket("site.prod.cluster"))).toBe(false);
  });
});

describe("a cluster of 0.18.0", () => {
  const metadata = (name: string) => ({ name, namespace: "pulumi-microvm" });
  const RBAC = "rbac.authorization.k8s.io";
  const ROLES = `/apis/${RBAC}/v1/namespaces/pulumi-microvm/roles`;
  const NODES = `${BACKUP_USER}:nodes`;
  const reads = (resource: string) => [{ apiGroups: [""], resources: [resource], verbs: ["get"] }];
  const OBJECTS = [
    { kind: "Secret", metadata: metadata("backups"), data: { RESTIC_PASSWORD: btoa(PASSWORD) } },
    { kind: "ConfigMap", metadata: metadata("backup-agent"), data: { "agent.js": "code" } },
    { kind: "ConfigMap", metadata: metadata("backups"), data: { settings: "", credentials: "a" } },
    { kind: "Role", metadata: metadata(BACKUP_USER), rules: reads("secrets") },
    { kind: "Role", metadata: metadata(NODES), rules: reads("configmaps") },
    {
      kind: "RoleBinding",
      metadata: metadata(NODES),
      roleRef: { apiGroup: RBAC, kind: "Role", name: NODES },
    },
  ];
  const remains = async (): Promise<string[]> => {
    const paths = ["/api/v1/secrets", BACKUP_MAPS_API, ROLES, ROLES.replace(/s$/, "bindings")];
    const text = JSON.stringify(await Promise.all(paths.map((one) => cluster.objects.list(one))));
    const signs = ["RESTIC_PASSWORD", "backup-agent", '"credentials"', '"secrets"', NODES];
    return signs.filter((sign) => text.includes(sign));
  };
  /** The guests whose units were renewed, each with what the cluster still had then. */
  const renewed: string[] = [];

  beforeEach(async () => {
    const applier = new Applier(cluster.access, limits(), OWN_FIELD_MANAGER);
    for (const one of OBJECTS) {
      await applier.apply({ apiVersion: /Role/.test(one.kind) ? `${RBAC}/v1` : "v1", ...one });
    }
    renewed.length = 0;
    const guest = (_: string, { name }: { name: string }) => ({
      transfer: async () => renewed.push(`${name} ${(await remains()).length}`),
    });
    jest.spyOn(HostPool.prototype, "guest").mockImplementation(guest);
  });

  test("one up renews the running members, and only then deletes the agent and keys", async () => {
    expect(await stack.preview(site({ checkDays: 7 }))).toEqual(["Backups backups changed"]);
    await stack.up(site({ checkDays: 7 }));
    expect(renewed).toEqual(["kc1 5", "kw2 5"]);
    expect(await remains()).toEqual([]);
    expect(await stack.preview(site({ checkDays: 7 }))).toEqual([]);
  });

  test("GUARD: they stay for a member whose host is in maintenance", async () => {
    hosts.isHv2InMaintenance = true;
    await stack.up(site());
    expect(stack.warnings).toEqual([expect.stringContaining("host of kw2 is in maintenance")]);
    expect(await remains()).toHaveLength(5);
    expect(await stack.preview(site())).toEqual([]);
    hosts.isHv2InMaintenance = false;
    await stack.up(site());
    expect(renewed).toEqual(["kc1 5", "kw2 5"]);
    expect(await remains()).toEqual([]);
  });
});

describe("the pods of the agent", () => {
  const PODS = "/api/v1/namespaces/default/pods";
  const asAgent = (method: string, path: string, body?: object): Promise<string> => {
    const headers = { "content-type": "application/json", "impersonate-user": BACKUP_USER };
    const request = { method, path, headers, body: body && JSON.stringify(body) };
    return cluster.access.request(limits(), request).then(() => "accepted", errorText);
  };
  const container = { name: "a", image: "pulumi-microvm.invalid/holder", imagePullPolicy: "Never" };
  const holder = (spec: object = {}, labels: object = { "pulumi-microvm/holder": "kw1" }) => ({
    metadata: { name: "holder", labels },
    spec: { ...buildHolderSpec("db", { nodeName: "kw1" }), ...spec },
  });
  const secretRef = { name: "db" };

  test.each([
    ["no label", holder({}, {})],
    ["an image", holder({ containers: [{ ...container, image: "busybox" }] })],
    ["a pull", holder({ containers: [{ ...container, imagePullPolicy: "Always" }] })],
    ["two containers", holder({ containers: [container, { name: "b", image: "busybox" }] })],
    ["an init container", holder({ initContainers: [{ name: "b", image: "busybox" }] })],
    ["a token", holder({ automountServiceAccountToken: undefined })],
    ["an account", holder({ serviceAccountName: "admin" })],
    ["a host path", holder({ volumes: [{ name: "data", hostPath: { path: "/" } }] })],
    ["a Secret", holder({ containers: [{ ...container, envFrom: [{ secretRef }] }] })],
    ["a Secret for pulls", holder({ imagePullSecrets: [secretRef] })],
  ])("GUARD: the agent cannot create a pod with %s", async (_what, pod) => {
    expect(await asAgent("POST", PODS, pod)).toContain("only holder pods");
  });

  test("GUARD: the agent creates and deletes a holder, and deletes no other pod", async () => {
    expect(await asAgent("POST", PODS, holder())).toBe("accepted");
    expect(await asAgent("DELETE", `${PODS}/holder`)).toBe("accepted");
    const spec = { containers: [{ name: "app", image: "busybox" }] };
    await cluster.objects.create(PODS, { metadata: { name: "app" }, spec });
    expect(await asAgent("DELETE", `${PODS}/app`)).toContain("only holder pods");
  });
});

test("the removal takes the keys from the members, and nothing out of the bucket", async () => {
  await stack.destroy();
  expect(await cluster.objects.list(BACKUP_MAPS_API)).toEqual([]);
  expect(["kc1", "kw1", "kw2"].filter((vm) => fs.existsSync(hosts.agentPath(vm)))).toEqual([]);
  expect(fs.existsSync(inBucket("site.prod", "config"))).toBe(true);
});
