/** The reader of trees with the real kustomize, and compared with the real controllers of Flux. */
import { execFileSync, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, readdirSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { delimiter, join, resolve } from "node:path";
import { GitCheckout } from "../../src/gitops/tree/checkout";
import { runCommand } from "../../src/gitops/tree/commands";
import { withTree } from "../../src/gitops/tree/tree";
import { runProgram } from "../../src/base/process";
import { freePorts } from "../../dev/lab/machines/freePorts";
import { GiteaStandIn } from "../../dev/lab/gitea/server";
import { addOnDirectory, ensureAddOn } from "../../dev/lab/kubernetes/ensure";
import { run } from "../../dev/support/command";
import { CASES, copyCase } from "../fixtures/gitops-cases/cases";
import { REFUSED, RESULTS, VARIABLES } from "../fixtures/substitutions";
import { byName, soakDescribe, soakTest, spread } from "../selection";
import { removeTrees, treeOf } from "../unit/gitops/simpleTree";
import { startCluster } from "./cluster";
import type { Cluster } from "./cluster";

/** The build has a low priority, and waits for the lab's other builds. */
const BUILD_TIMEOUT_MS = 7_200_000;

let cluster: Cluster;
let env: NodeJS.ProcessEnv;

beforeAll(() => ensureAddOn("flux"), BUILD_TIMEOUT_MS);
beforeAll(async () => {
  cluster = await startCluster();
  const home = treeOf({ kubeconfig: cluster.kubeconfig });
  const PATH = [join(cluster.helm, ".."), process.env["PATH"]].join(delimiter);
  env = { PATH, HOME: home, TMPDIR: home, KUBECONFIG: join(home, "kubeconfig") };
});
afterAll(async () => {
  await cluster.stop();
  removeTrees();
});

function validate(site: string, PATH = env["PATH"]) {
  const main = resolve(__dirname, "..", "..", "bin", "cli", "main.js");
  const args = [main, "validate", "--no-flake", "--site", site];
  return runProgram(process.execPath, args, { env: { ...env, PATH } });
}

/** tests/unit/gitops/cases.test.ts has the others, without the real kustomize. */
const SOME_CASES = byName(CASES, ({ name }) => name, [
  "validate-ignores-tree",
  "tree-aliases",
  "values-in-own-file",
  "bootstrap-ssh-secret",
]);

test.each(SOME_CASES)("validate: $name, after `$prepare`", async (one) => {
  const { code, stdout, stderr } = await validate(copyCase(one, treeOf({})));
  expect(one.refusal ? stderr : stdout).toMatch(one.refusal ?? /no errors/);
  if (one.warning) expect(stderr).toMatch(one.warning);
  expect(code).toBe(one.refusal ? 5 : 0);
});

test.each([
  { name: "sourceignore-reinclude", code: 0, says: /not read.*neither kubectl nor kustomize/ },
  { name: "submodule", prepare: "sh prepare.sh", code: 0, says: /not checked: git is not on/ },
  { name: "validate-ignores-tree", code: 5, says: /missing.yaml does not exist/ },
])("validate without any program: $name", async ({ code, says, ...one }) => {
  const result = await validate(copyCase(one, treeOf({})), treeOf({}));
  expect(result.stderr).toMatch(says);
  expect(result.code).toBe(code);
});

test("validate names the patch, the generator or the variable that has a value", async () => {
  const { code, stderr } = await validate(copyCase({ name: "value-places" }, treeOf({})));
  const places = [...stderr.matchAll(/([\w.]+:\d+) HelmRelease \S+ (\S+)/g)];
  expect(places.map(([, place, key]) => `${key} ${place}`).sort()).toEqual([
    "clusterIP network.yaml:18",
    "devices patch.yaml:6",
    "directRoutingDevice kustomization.yaml:9",
    "egressMasqueradeInterfaces secret.yaml:2",
    "ipv4NativeRoutingCIDR settings.env:2",
    "k8sServiceHost kustomization.yaml:13",
    "loadBalancerIP site.yaml:16",
    "nodeSelector network.yaml:11",
  ]);
  expect(stderr).not.toContain("bond7");
  expect(code).toBe(0);
});

test("validate says that it cannot check a repository without a commit", async () => {
  const prepare = "sed -i /values:/,+2d tree/prod/instance.yaml && git init --quiet tree";
  const site = copyCase({ name: "flux-instance-chart", prepare }, treeOf({}));
  const { code, stderr } = await validate(site);
  expect(stderr).toMatch(/the repository is not checked: .* no Git repository with a commit/);
  expect(code).toBe(0);
});

test("validate builds the directory of Flux's manifests", async () => {
  const prepare = `rm -r tree/prod/* && echo 'resources: []' >tree/prod/kustomization.yaml
    mkdir tree/flux && echo 'resources: [gone.yaml]' >tree/flux/kustomization.yaml
    sed -i s/flux.yaml/flux/ site.yaml`;
  const site = copyCase({ name: "flux-instance-chart", prepare }, treeOf({}));
  const { code, stderr } = await validate(site);
  expect(stderr).toMatch(/manifests cannot be built: .*kustomization.yaml:1: gone.yaml does not/);
  expect(code).toBe(5);
});

soakTest(
  "a remote base is read, unless its aliases take too much memory",
  async () => {
    const levels = Array.from(
      { length: 40 },
      (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`,
    );
    const plain = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: remote }\n";
    const server = createServer(({ url }, response) => {
      response.end(url === "/plain.yaml" ? plain : `${plain}a0: &a0 [x]\n${levels.join("\n")}\n`);
    });
    const [port = 0] = await freePorts(1);
    await once(server.listen(port, "127.0.0.1"), "listening");
    const namesWith = (file: string): Promise<string[]> => {
      const text = `resources:\n  - http://127.0.0.1:${port}/${file}\n`;
      return withTree(treeOf({ "kustomization.yaml": text }), ".", {}, ({ objects }) =>
        Promise.resolve(objects.map(({ name }) => name)),
      );
    };
    const path = jest.replaceProperty(process, "env", env);
    try {
      expect(await namesWith("plain.yaml")).toContain("remote");
      await expect(namesWith("aliases.yaml")).rejects.toThrow(
        /kustomization.yaml:2: its remote base takes too much memory: the limit is 1024 MiB/,
      );
    } finally {
      path.restore();
      server.close();
    }
  },
  180_000,
);

soakDescribe("the reader agrees with Flux", () => {
  const FILES = [
    ...["README.md", "a.png", "x.tar.gz", ".sops.yaml", ".gitattributes", ".github/ci.yaml"],
    ...["apps/a.yaml", "apps/A.yaml", "apps/.flux.yaml", "apps/text", "apps/web/b.yaml", "#c"],
    ...["apps/web/text/c.md", "apps/web/apps/web/d.yaml", "text/apps/e.yaml", "text/f g", "h "],
  ];
  /** The files with patterns, and `spec.ignore`. */
  const ROWS: [Record<string, string>, string?][] = [
    [{}],
    [{ ".sourceignore": "# only a comment\n\n  \n" }, ""],
    [{}, "*.md"],
    [{ ".sourceignore": "/*\n!/apps/web\n" }],
    [{ ".sourceignore": "/*\r\n!/apps/\r\n/apps/**/text/\r\n!.gitattributes" }],
    [{ ".sourceignore": "text/\nh\\ \n\\#c\nf g  \n" }],
    [{ ".sourceignore": "apps/**\n!**/apps/web\n" }],
    [{ ".sourceignore": "**/web/d.yaml\n**/text/*\napps/**.yaml\n/**\n" }],
    [{ ".sourceignore": "[!a].yaml\n[^a-c].yaml\n?.png\n[\n" }],
    [{ ".sourceignore": "*.yaml\n", "apps/.sourceignore": "!/a.yaml\n/web/text\n" }, "!b.yaml"],
    [{ ".sourceignore": "apps/", "apps/web/.sourceignore": "!*" }, "/*\n!/apps/web/text/\n!*.png"],
    [{ "text/.sourceignore": "*" }],
  ];
  const kubectl = (...args: string[]) => run(["kubectl", "--namespace=default", ...args], { env });
  const controllers: ChildProcess[] = [];
  let server: GiteaStandIn;
  let url: string;
  let storage: string;

  beforeAll(async () => {
    server = new GiteaStandIn({ directory: treeOf({}), users: { a: "b" } });
    url = `http://127.0.0.1:${await server.listen()}`;
    const flux = addOnDirectory("flux");
    for (const name of ["source-controller", "kustomize-controller"]) {
      await kubectl("create", "--filename", join(flux, "crds", name));
    }
    await kubectl("wait", "--for=condition=Established", "crd", "--all");
    const login = ["--from-literal=username=a", "--from-literal=password=b"];
    await kubectl("create", "secret", "generic", "login", ...login);
    storage = treeOf({});
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const start = (name: string, ...own: string[]): void => {
      const args = ["--metrics-addr=0", "--health-addr=0", ...own];
      controllers.push(spawn(join(flux, name), args, { env, stdio: "ignore" }));
    };
    const addresses = [`--storage-addr=${address}`, `--storage-adv-addr=${address}`];
    start("source-controller", `--storage-path=${storage}`, ...addresses);
    start("kustomize-controller");
  });
  afterAll(async () => {
    for (const controller of controllers) controller.kill("SIGKILL");
    await server.close();
  });

  async function create(items: object[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await kubectl("create", "--filename", treeOf({ "list.json": list }));
  }

  /** Makes the directory a GitRepository, and waits for its artifact. */
  async function publish(name: string, root: string, ignore?: string): Promise<void> {
    const script = `git init -qb main && git add --all
      git -c user.name=A -c user.email=a@example.org commit -qm one && git push -q "$0" main`;
    await run(["sh", "-ec", script, server.create(`a/${name}`)], { cwd: root, env });
    const access = { url: `${url}/a/${name}.git`, secretRef: { name: "login" } };
    const spec = { ...access, interval: "1h", ref: { branch: "main" }, ignore };
    const kind = { apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository" };
    await create([{ ...kind, metadata: { name }, spec }]);
    await kubectl("wait", "--for=condition=Ready", "--timeout=2m", `gitrepository/${name}`);
  }

  const named = ROWS.map(([own, ignore], index) => ({ own, ignore, name: `row${index}` }));

  test.each(spread(named, 4))(
    "on the files of an artifact: $own with spec.ignore $ignore",
    async ({ own, ignore, name }) => {
      const root = treeOf({ ...Object.fromEntries(FILES.map((file) => [file, ""])), ...own });
      symlinkSync("apps/a.yaml", join(root, "link.yaml"));
      await publish(name, root, ignore);
      const stored = join(storage, "gitrepository", "default", name);
      const archive = readdirSync(stored).find((one) => /^\w{40}\.tar\.gz$/.test(one)) ?? "";
      const input = readFileSync(join(stored, archive));
      const listed = execFileSync("tar", ["-tvzf", "-"], { input, encoding: "utf8" });
      const theirs = listed.match(/(?<=^-.* \d\d:\d\d ).+$/gm) ?? [];
      const ours = (await GitCheckout.of(runCommand, root)).artifact({ ignore: ignore ?? "" });
      expect([...ours.files.keys()].sort()).toEqual(theirs.sort());
    },
  );

  test("on the expressions of postBuild", async () => {
    const texts = [RESULTS.map(([text]) => text).join("\n"), ...REFUSED.map(([text]) => text)];
    const maps = texts.map((text, index) => ({
      ...{ apiVersion: "v1", kind: "ConfigMap" },
      metadata: { name: `text${index}`, namespace: "default" },
      data: { text: `${text}\n` },
    }));
    const files = maps.map((map): [string, string] => [
      `${map.metadata.name}/map.yaml`,
      JSON.stringify(map),
    ]);
    await publish("texts", treeOf(Object.fromEntries(files)));
    const kind = { apiVersion: "kustomize.toolkit.fluxcd.io/v1", kind: "Kustomization" };
    const sourceRef = { kind: "GitRepository", name: "texts" };
    const spec = { interval: "1h", prune: false, sourceRef, postBuild: { substitute: VARIABLES } };
    await create(
      maps.map(({ metadata }) => ({ ...kind, metadata, spec: { ...spec, path: metadata.name } })),
    );
    const [accepted = "", ...refused] = maps.map(({ metadata }) => `ks/${metadata.name}`);
    await kubectl("wait", "--for=condition=Ready", "--timeout=2m", accepted);
    const applied = await kubectl("get", "configmap/text0", "--output=jsonpath={.data.text}");
    expect(applied.trim().split("\n")).toEqual(RESULTS.map(([, result]) => result));
    await kubectl("wait", "--for=condition=Ready=False", "--timeout=2m", ...refused);
    const table = await kubectl("get", ...refused);
    expect(table.match(/variable substitution failed/g)).toHaveLength(REFUSED.length);
  });
});
