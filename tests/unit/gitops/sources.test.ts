/** Which sources of Kustomizations are read, and what is said about the others. */
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { CommandError, MissingProgram, runCommand } from "../../../src/gitops/tree/commands";
import { configMap, kustomization, mapsIn, objectOf, saidAbout, yamlOf } from "./layouts";
import { RELEASE, REPOSITORY } from "./releaseTree";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const APPS = {
  "apps/a/app.yaml": configMap("a"),
  "apps/b/app.yaml": configMap("b"),
};
const BOTH = ["a apps/a/app.yaml", "b apps/b/app.yaml"];
const repository = (spec: object): object => objectOf("GitRepository", "home", { spec });
const CILIUM = {
  seeds: [
    {
      name: "cilium" as const,
      helmReleases: [{ namespace: "kube-system", name: "cilium" }],
      releases: [],
      timeoutSeconds: 900,
    },
  ],
};

describe("a GitRepository of another name", () => {
  const URL = "https://git.example.org/team/cluster";
  const read = (spec: object) => {
    const apps = kustomization("apps", "./apps", "GitRepository/home");
    const root = treeOf({
      ...APPS,
      // Its source comes from a Kustomization that is read later.
      "cluster/all.yaml": yamlOf(apps, kustomization("sources", "./sources")),
      "sources/home.yaml": yamlOf(repository(spec)),
    });
    const script = "git init --quiet && git remote add origin git@git.example.org:team/cluster.git";
    execFileSync("sh", ["-c", script], { cwd: root });
    return mapsIn(root, { repository: "platform/cluster", branch: "main" });
  };

  test.each([
    { url: URL, ref: { branch: "main" } },
    { url: "ssh://git@git.example.org:22/Team/cluster.git", ref: { name: "refs/heads/main" } },
    { url: "http://gitea-http.gitea.svc.cluster.local:3000/platform/cluster.git" },
  ])("is this repository: %j", async (spec) => {
    expect(await read(spec)).toEqual({ maps: BOTH, unread: [] });
  });

  test.each([
    [{ url: `${URL}2` }, "another repository"],
    [{ url: "https://git.example.org/platform/cluster" }, "another repository"],
    [{ url: URL, ref: { tag: "v1" } }, "another revision of this repository"],
    [{ url: URL, ref: { branch: "next" } }, "another revision of this repository"],
  ])("is not read: %j", async (spec, why) => {
    const unread = [`GitRepository flux-system/home is ${why}`];
    expect(await read(spec)).toEqual({ maps: [], unread });
  });

  test("has its own ignore and include", async () => {
    const include = [{ repository: { name: "flux-system" }, fromPath: "apps/a", toPath: "apps/c" }];
    const { maps } = await read({ url: URL, ignore: "/apps/*\n!/apps/b/", include });
    expect(maps).toEqual(BOTH.toReversed());
  });
});

describe("an ExternalArtifact", () => {
  const read = (copy: object[], path = "./", more: object = {}, name = "part") => {
    const sources = [{ alias: "repo", kind: "GitRepository", name: "flux-system" }];
    const spec = { sources, artifacts: [{ name: "part", copy }], ...more };
    const generator = objectOf("ArtifactGenerator", "parts", { spec });
    const all = yamlOf(kustomization("part", path, `ExternalArtifact/${name}`), generator);
    const patch = yamlOf({ metadata: { name: "merged" } });
    return mapsIn(treeOf({ ...APPS, "cluster/all.yaml": all, "patch.yaml": patch }));
  };

  test.each([
    ["@repo/apps/**", "@artifact/", "./a"],
    ["@repo/apps/a/", "@artifact/x/", "./x/a"],
    ["@repo/apps/a/app.yaml", "@artifact/x/", "./x"],
    ["@repo/apps/a/app.yaml", "@artifact/x/other.yaml", "./x"],
    ["@repo/apps/*/app.yaml", "@artifact/x/", "./x/apps/a"],
  ])("has %s, copied to %s, in %s", async (from, to, path) => {
    expect(await read([{ from, to }], path)).toEqual({ maps: [BOTH[0]], unread: [] });
  });

  test.each(["b", "b/**", "apps/b/*.yaml", "**/{b,c}/app.yaml"])("lacks %s", async (pattern) => {
    const { maps } = await read([{ from: "@repo/apps/**", to: "@artifact/", exclude: [pattern] }]);
    expect(maps).toEqual([BOTH[0]]);
  });

  test("can be merged, and named by a pathPattern", async () => {
    const copy = [
      { from: "@repo/apps/{app}/**", to: "@artifact/" },
      { from: "@repo/patch.yaml", to: "@artifact/app.yaml", strategy: "Merge" },
    ];
    const spec = { pathPattern: "@repo/apps/{app}", artifacts: [{ name: "app-{app}", copy }] };
    expect(await read([], "./", spec, "app-b")).toEqual({
      maps: ["merged patch.yaml"],
      unread: [],
    });
  });

  test("says what it lacks", async () => {
    const { unread } = await read([{ from: "@repo/none/**", to: "@artifact/" }]);
    expect(unread.join()).toMatch(/flux-system\/parts copies none\/\*\*, which does not exist/);
    const other = await read([{ from: "@repo/apps/a/**", to: "@artifact/" }], "./b");
    expect(other.unread.join()).toMatch(/not among the files that ArtifactGenerator .* copies/);
  });
});

describe("what cannot be read", () => {
  const FOREIGN = yamlOf(
    objectOf("OCIRepository", "other"),
    ...["x", "y"].map((name) => kustomization(name, "./apps", "OCIRepository/other")),
  );
  const NAMED = "flux-system/x, flux-system/y (OCIRepository flux-system/other is outside of";

  test("is named once: in a warning, or in the error that it may explain", async () => {
    const root = treeOf({ ...APPS, "cluster/all.yaml": FOREIGN });
    expect(await saidAbout(root)).toEqual({
      warnings: [expect.stringContaining(NAMED)],
      error: "",
    });
    const { warnings, error } = await saidAbout(root, {
      seeds: [...CILIUM.seeds, ...CILIUM.seeds],
    });
    expect(warnings).toEqual([]);
    expect(error.split(NAMED)).toHaveLength(2);
  });

  test("is not the source of a bootstrap, which the tree does not define", async () => {
    const all = yamlOf(kustomization("apps", "./apps", "GitRepository/home"));
    const root = treeOf({ ...APPS, "cluster/all.yaml": all });
    expect((await mapsIn(root)).maps).toEqual(BOTH);
    const { warnings } = await saidAbout(root);
    expect(warnings.join()).toMatch(/does not define GitRepository flux-system\/home.* add it/);
    const spec = { url: "http://gitea-http.gitea:3000/platform/cluster" };
    const added = (more: object): string =>
      treeOf({
        ...APPS,
        "cluster/all.yaml": all,
        "cluster/b.yaml": yamlOf(repository({ ...spec, ...more })),
      });
    const site = { repository: { owner: "platform", name: "cluster" } };
    expect((await saidAbout(added({}), site)).warnings.join()).toMatch("it has no login");
    const secretRef = { name: "flux-system" };
    expect(await saidAbout(added({ secretRef }), site)).toEqual({ warnings: [], error: "" });
  });

  test.each([
    ["resources: [../apps/none]", /kustomization.yaml:1: \.\.\/apps\/none does not exist/],
    ["resources: [../apps]", /\.\.\/apps has no kustomization.yaml/],
    ["resources: [../../apps]", /is outside of the source/],
    ["resources: [.]", /includes itself/],
    ["patches:\n- path: ../link/app.yaml", /yaml:2: .* is behind the symbolic link link/],
    ["secretGenerator: [{ files: [a=../a.png] }]", /excluded by Flux's default \*\.png/],
    ["resources: [a: b", /kustomization.yaml: invalid YAML/],
  ])("is explained: %j", async (text, why) => {
    const root = treeOf({ ...APPS, "cluster/kustomization.yaml": text, "a.png": "" });
    symlinkSync("apps/a", join(root, "link"));
    expect((await mapsIn(root)).unread.join()).toMatch(why);
  });
});

describe("a Kustomization below the root", () => {
  const said = (files: Record<string, string>, more: object = {}) => {
    const all = yamlOf(kustomization("apps", "./apps", undefined, more));
    return saidAbout(treeOf({ "cluster/all.yaml": all, ...files }));
  };
  const BROKEN = { "apps/a.yaml": "kind: ConfigMap\ndata: [a\n" };
  const postBuild = { substitute: { A: "a" } };

  test.each([
    [/apps\/a.yaml: invalid YAML: .* at line 3/, BROKEN, {}],
    [
      /kustomization.yaml:1: b.yaml does not/,
      { "apps/kustomization.yaml": "resources: [b.yaml]" },
      {},
    ],
    [/spec.path apps is not a directory/, {}, {}],
    [/a substitution in ConfigMap/, { "apps/a.yaml": configMap("a", { a: "${A" }) }, { postBuild }],
  ])("is an error if Flux fails too: %s", async (why, files, more) => {
    const { error } = await said(files, more);
    expect(error).toMatch(
      /Flux cannot build the GitOps tree:\n {2}Kustomization flux-system\/apps: /,
    );
    expect(error).toMatch(why);
  });

  test("is no error while it is suspended, or if the cluster can have what it lacks", async () => {
    expect(await said(BROKEN, { suspend: true })).toEqual({ warnings: [], error: "" });
    const substituteFrom = [{ kind: "ConfigMap", name: "elsewhere" }];
    expect(
      await said({ "apps/a.yaml": configMap("a") }, { postBuild: { substituteFrom } }),
    ).toEqual({
      warnings: [expect.stringContaining("names ConfigMap flux-system/elsewhere")],
      error: "",
    });
  });
});

test("the root directory may be missing only until the user's own flux bootstrap", async () => {
  const root = treeOf({ "README.md": "" });
  expect((await saidAbout(root)).error).toMatch(/Flux cannot build[^]*spec.path cluster [^\n]*$/);
  expect((await saidAbout(root, { branch: "main" })).error).toBe("");
});

describe("validate", () => {
  test.each([
    "resources: [https://127.0.0.1/a.yaml]",
    "Components: ['git@127.0.0.1:a/b']",
    "patches: [{ path: 'http://127.0.0.1/a.yaml' }]",
  ])("fetches nothing, and refuses no seed that may be in %s", async (text) => {
    const programs = { ...simplePrograms(), kustomize: jest.fn() };
    const root = treeOf({ "cluster/kustomization.yaml": text });
    const { warnings, error } = await saidAbout(root, CILIUM, {}, programs);
    expect(programs.kustomize).not.toHaveBeenCalled();
    expect(error).toBe("");
    expect(warnings.join()).toMatch(/kustomization.yaml:1 names a remote file.*has no HelmRelease/);
  });

  test.each(["cluster-secrets", "encrypted"])("needs no key for the Secret %s", async (name) => {
    const postBuild = { substituteFrom: [{ kind: "Secret", name }] };
    const closed = { stringData: { HOST: "ENC[AES256_GCM,data:a]" }, sops: { mac: "ENC[a]" } };
    const root = treeOf({
      "cluster/all.yaml": yamlOf(
        kustomization("apps", "./apps", undefined, { postBuild }),
        kustomization("secrets", "./secrets", undefined, { decryption: { provider: "sops" } }),
      ),
      "secrets/all.yaml": yamlOf(objectOf("Secret", "encrypted", closed)),
      "apps/cilium.yaml": `${REPOSITORY}---\n${RELEASE}    host: \${HOST}\n`,
    });
    const programs = simplePrograms((program, args) =>
      program === "sops" ? Promise.reject(new CommandError("no key")) : runCommand(program, args),
    );
    const { warnings, error } = await saidAbout(root, CILIUM, { areUnknown: true }, programs);
    expect(error).toBe("");
    expect(warnings[0]).toMatch(new RegExp(`placeholders .* Secret flux-system/${name}$`));
    // Only this machine may lack a key. The stack has no clusterSecrets on any machine.
    const withoutKey = await saidAbout(root, CILIUM, {}, programs);
    expect(withoutKey.error).toMatch(name === "encrypted" ? /^$/ : /were not read/);
    const withWrongKey = await saidAbout(root, CILIUM, { ageKey: "wrong" }, programs);
    expect(withWrongKey.error).toContain("were not read");
  });

  test("needs no key for the bootstrap", async () => {
    const closed = { stringData: { "age.agekey": "ENC[a]" }, sops: { mac: "ENC[a]" } };
    const root = treeOf({
      "key.yaml": yamlOf(objectOf("Secret", "sops-age", closed)),
      "cluster/cilium.yaml": `${REPOSITORY}---\n${RELEASE}`,
    });
    const programs = simplePrograms((program, args) =>
      program === "sops"
        ? Promise.reject(new MissingProgram("no sops"))
        : runCommand(program, args),
    );
    const site = { ...CILIUM, flux: { manifests: "flux.yaml", bootstrap: ["key.yaml"] } };
    const { warnings, error } = await saidAbout(root, site, { ageKey: "right" }, programs);
    expect(error).toBe("");
    expect(warnings[0]).toMatch(/placeholders stand for Secret flux-system\/sops-age$/);
  });
});

describe("a FluxInstance with sync is refused", () => {
  const SYNC = { instance: { sync: { url: "https://git.example.org/team/cluster" } } };
  const chart = { spec: { chart: "flux-instance" } };
  const release = (spec: object, name = "gitops"): object =>
    objectOf("HelmRelease", name, { spec: { chart, ...spec } });
  const said = (...objects: object[]) =>
    saidAbout(treeOf({ "cluster/a.yaml": yamlOf(...objects) }));

  test("in valuesFrom of its chart", async () => {
    const values = objectOf("ConfigMap", "values", { data: { "values.yaml": yamlOf(SYNC) } });
    const valuesFrom = [{ kind: "ConfigMap", name: "values" }];
    expect((await said(release({ valuesFrom }), values)).error).toMatch(/remove instance.sync/);
  });

  test("with one remedy, if it is not from Git", async () => {
    const values = { instance: { sync: { kind: "OCIRepository", url: "oci://example.org/a" } } };
    const { error, warnings } = await said(
      release({ values }),
      kustomization("apps", "./cluster", "OCIRepository/flux-system"),
    );
    expect(error).toMatch(/sync has the kind OCIRepository.*keep the tree, remove flux/);
    expect(warnings.join()).toMatch(/so it was read as this repository$/);
  });

  test("in a ResourceSet", async () => {
    const resources = [release({ values: SYNC }, "<< inputs.name >>")];
    const set = objectOf("ResourceSet", "set", { spec: { inputs: [{ name: "ours" }], resources } });
    expect((await said(set)).error).toMatch(/HelmRelease flux-system\/ours: .*instance.sync/);
    const dynamic = objectOf("ResourceSet", "set", { spec: { inputsFrom: [{}], resources } });
    expect((await said(dynamic)).warnings.join()).toMatch(
      /not read.* ResourceSet flux-system\/set/,
    );
  });

  test("but not without a URL, or in another chart", async () => {
    const other = release({ chart: { spec: { chart: "other" } }, values: SYNC }, "other");
    const without = release({ values: { instance: { sync: { interval: "1h" } } } });
    expect(await said(other, without)).toEqual({ warnings: [], error: "" });
  });
});
