/** Encrypted objects are decrypted by sops, and only if they are read. */
import { readGitOpsInProgram } from "../../../components/gitops/reader";
import type { CommandRunner } from "../../../src/gitops/tree/commands";
import { PROGRAMS } from "../../../src/gitops/tree/commands";
import { parseGoYaml } from "../../../src/gitops/tree/goYaml";
import { isJsonMap, mapAt } from "../../../src/gitops/tree/json";
import { decrypt, isSopsEncrypted } from "../../../src/gitops/tree/sops";
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { refusalOf } from "./releaseTree";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const MAC = 'sops:\n  mac: "ENC[m]"\n';
const RELEASE = `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: app, namespace: apps }
spec:
  chart: { spec: { chart: app, version: 1.0.0, sourceRef: { kind: HelmRepository, name: app } } }
  valuesFrom: [{ kind: Secret, name: needed }]
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: app, namespace: apps }
spec: { url: https://charts.example.org }
---
apiVersion: v1
kind: Secret
metadata: { name: needed, namespace: apps }
stringData: { values.yaml: "ENC[v]" }
${MAC}---
apiVersion: v1
kind: Secret
metadata: { name: other, namespace: apps }
stringData: { values.yaml: "ENC[v]" }
${MAC}`;
const MODEL = {
  branch: "main",
  settings: {},
  seeds: [
    {
      name: "cilium" as const,
      helmReleases: [{ namespace: "apps", name: "app" }],
      releases: [],
      timeoutSeconds: 60,
    },
  ],
};
const CANARY = "canary-of-the-secret";

interface Call {
  args: readonly string[];
  environment: Record<string, string>;
  name: unknown;
}

/** Decrypts as sops does: each text that starts with ENC, and no sops map. */
function fakeSops(calls: Call[]): CommandRunner {
  return async (program, args, options = {}) => {
    if (program !== "sops") return PROGRAMS.command(program, args, options);
    const { environment = {} } = options;
    const object = parseGoYaml(readFileSync(args.at(-1) ?? "", "utf8"));
    if (!isJsonMap(object)) throw new Error("sops gets no object");
    calls.push({ args, environment, name: mapAt(object, "metadata")["name"] });
    delete object["sops"];
    return Promise.resolve(JSON.stringify(object).replaceAll("ENC[v]", `login: ${CANARY}`));
  };
}

test("only what is needed is decrypted, with the key in a private file", async () => {
  const directory = treeOf({ "cluster/all.yaml": RELEASE });
  const calls: Call[] = [];
  const modes: number[] = [];
  const keys: string[] = [];
  const sops = fakeSops(calls);
  const command: CommandRunner = (program, args, options) => {
    const file = options?.environment?.["SOPS_AGE_KEY_FILE"];
    if (file !== undefined) {
      modes.push(statSync(file).mode & 0o777);
      keys.push(readFileSync(file, "utf8"));
    }
    return sops(program, args, options);
  };
  const model = { ...MODEL, tree: { directory, path: "cluster" } };
  const secrets = { ageKey: "AGE-SECRET-KEY-1" };
  const { seeds } = await readGitOpsInProgram(model, new Map(), secrets, simplePrograms(command));
  const [read] = seeds[0]?.releases ?? [];
  expect(read?.isSecret).toBe(true);
  expect(read?.release.values).toBe(JSON.stringify({ login: CANARY }));
  expect(calls.map(({ name }) => name)).toEqual(["needed"]);
  expect(JSON.stringify(calls)).not.toContain("AGE-SECRET-KEY-1");
  expect(modes).toEqual([0o600]);
  expect(keys).toEqual(["AGE-SECRET-KEY-1"]);
  const file = calls[0]?.environment["SOPS_AGE_KEY_FILE"] ?? "";
  expect(statSync(file, { throwIfNoEntry: false })).toBeUndefined();
});

test("variables of an encrypted object are replaced in its YAML, as Flux does it", async () => {
  const [first = "", ...rest] = RELEASE.split("---\n");
  const values = "  values: { count: '${COUNT}', greeting: '${GREETING}' }\n";
  const apps = `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: apps, namespace: flux-system }
spec:
  path: ./apps
  sourceRef: { kind: GitRepository, name: flux-system }
  decryption: { provider: sops }
  postBuild: { substitute: { COUNT: "3", GREETING: 'say "hello"' } }
`;
  const files = [first + values + MAC, ...rest].join("---\n");
  const directory = treeOf({ "cluster/apps.yaml": apps, "apps/all.yaml": files });
  const model = { ...MODEL, tree: { directory, path: "cluster" } };
  const { seeds } = await readGitOpsInProgram(model, new Map(), {}, simplePrograms(fakeSops([])));
  expect(JSON.parse(seeds[0]?.releases[0]?.release.values ?? "")).toEqual({
    count: 3,
    greeting: 'say "hello"',
    login: CANARY,
  });
});

test("a program can open what it gets, and a user's old directory in TMPDIR stays", async () => {
  const script = `for file; do :; done; exec sed 's/ENC.v./a: 1/' "$file"`;
  const programs = treeOf({ sops: `#!/bin/sh\n${script}\n` });
  chmodSync(join(programs, "sops"), 0o755);
  const old = mkdtempSync(join(tmpdir(), "pulumi-microvm-tree-"));
  utimesSync(old, 0, 0);
  const path = process.env["PATH"];
  process.env["PATH"] = `${programs}:${path}`;
  try {
    const directory = treeOf({ "cluster/all.yaml": RELEASE });
    const model = { ...MODEL, tree: { directory, path: "cluster" } };
    const { seeds } = await readGitOpsInProgram(
      model,
      new Map(),
      { ageKey: "k" },
      simplePrograms(),
    );
    expect(seeds[0]?.releases[0]?.release.values).toBe('{"a":1}');
    expect(existsSync(old)).toBe(true);
  } finally {
    process.env["PATH"] = path;
    rmSync(old, { recursive: true });
  }
});

test("what sops says is in the refusal", async () => {
  const directory = treeOf({ "cluster/all.yaml": RELEASE });
  const model = { ...MODEL, tree: { directory, path: "cluster" } };
  const command: CommandRunner = (program, args, options) =>
    program === "sops"
      ? Promise.reject(new Error("no key could decrypt the data"))
      : PROGRAMS.command(program, args, options);
  const read = readGitOpsInProgram(model, new Map(), { ageKey: "k" }, simplePrograms(command));
  expect(await refusalOf(read)).toMatch(
    /all\.yaml:6 HelmRelease apps\/app: no key could decrypt the data/,
  );
});

describe("entries of a generated Secret", () => {
  const secret = (text: string) => ({
    kind: "Secret",
    metadata: { name: "s" },
    data: { "values.yaml": Buffer.from(text).toString("base64"), other: "eA==" },
  });

  test("are decrypted by their own format", async () => {
    const object = secret("a: ENC[v]\nsops:\n    mac: ENC[m]\n");
    expect(isSopsEncrypted(object)).toBe(true);
    const calls: (readonly string[])[] = [];
    const run: CommandRunner = (_, args) => {
      calls.push(args);
      return Promise.resolve("a: plain\n");
    };
    const { data } = await decrypt({ run }, object);
    expect(data).toEqual({
      "values.yaml": Buffer.from("a: plain\n").toString("base64"),
      other: "eA==",
    });
    expect(calls).toEqual([
      [
        ...["--decrypt", "--ignore-mac", "--input-type", "yaml", "--output-type", "yaml"],
        expect.stringMatching(/encrypted$/),
      ],
    ]);
  });

  test("are decrypted together if they are the lines of an encrypted envs file", async () => {
    const encoded = (data: Record<string, string>) =>
      Object.fromEntries(
        Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
      );
    const object = {
      kind: "Secret",
      metadata: { name: "s" },
      data: encoded({
        TOKEN: "ENC[AES256_GCM,data:v,type:str]",
        PLAIN: "1",
        sops_mac: "ENC[AES256_GCM,data:m,type:str]",
        sops_version: "3.11.0",
      }),
    };
    expect(isSopsEncrypted(object)).toBe(true);
    const calls: string[][] = [];
    const run: CommandRunner = (_, args) => {
      calls.push([...args.slice(2, -1), readFileSync(args.at(-1) ?? "", "utf8")]);
      return Promise.resolve("TOKEN=a=b\n");
    };
    const { data } = await decrypt({ run }, object);
    expect(data).toEqual(encoded({ TOKEN: "a=b", PLAIN: "1" }));
    const lines = [
      "TOKEN=ENC[AES256_GCM,data:v,type:str]",
      "sops_mac=ENC[AES256_GCM,data:m,type:str]",
      "sops_version=3.11.0",
    ];
    expect(calls).toEqual([
      ["--input-type", "dotenv", "--output-type", "dotenv", `${lines.join("\n")}\n`],
    ]);
  });

  test("with the login of a registry stay JSON", async () => {
    const text = Buffer.from('{ "sops": { "mac": "ENC[m]" } }').toString("base64");
    const object = { kind: "Secret", data: { ".dockerconfigjson": text } };
    const run: CommandRunner = (_, args) => Promise.resolve(args.slice(2, -1).join(" "));
    const { data } = await decrypt({ run }, object);
    expect(data).toEqual({
      ".dockerconfigjson": Buffer.from("--input-type json --output-type json").toString("base64"),
    });
  });

  test("that are plain, and objects for which it is off, are not encrypted", () => {
    expect(isSopsEncrypted(secret("a: 1\n"))).toBe(false);
    const annotations = { "kustomize.toolkit.fluxcd.io/decrypt": "disabled" };
    const off = { ...secret("mac: ENC[m]"), metadata: { name: "s", annotations } };
    expect(isSopsEncrypted(off)).toBe(false);
  });
});
