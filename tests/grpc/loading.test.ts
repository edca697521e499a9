/**
 * Which packages the compiled program loads at its start. components/sdk/pulumi.ts explains the
 * reasons.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { resolve } from "node:path";
import { useInstallation } from "./installation";

const installed = useInstallation();
const compiled = (...path: string[]): string => resolve(installed, "bin", ...path);
const program = compiled("index.js");

/** The packages whose files Node loads with `main`. */
function packagesLoadedBy(main: string): string[] {
  const loaded = `Object.keys(require.cache).join("\\n")`;
  const script = `require(${JSON.stringify(main)}); console.log(${loaded})`;
  const files = execFileSync(process.execPath, ["-e", script], { encoding: "utf8" });
  const names = files.split("\n").flatMap((file) => {
    const name = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1];
    return name === undefined ? [] : [name];
  });
  return [...new Set(names)];
}

test("the program loads only the used part of Pulumi's SDK and no SDK of a plugin", () => {
  const loaded = packagesLoadedBy(program);
  expect(loaded).toContain("@pulumi/pulumi");
  for (const name of ["typescript", "@npmcli/arborist", "@pulumi/command", "@pulumi/kubernetes"]) {
    expect(loaded).not.toContain(name);
  }
});

describe("the files that the program uses of a plugin's SDK", () => {
  const PROVIDER = "@pulumi/kubernetes/provider";
  const evaluated = (statements: string): string => {
    const loader = JSON.stringify(compiled("components", "sdk", "pluginSdk.js"));
    const script = `const { loadPluginSdk: load } = require(${loader}); ${statements}`;
    const options = { cwd: installed, encoding: "utf8" } as const;
    return execFileSync(process.execPath, ["-p", script], options).trim();
  };

  test("extend Pulumi's own classes, and do not load its index", () => {
    const found = evaluated(`
      const { Provider } = load("${PROVIDER}");
      const { Secret } = load("@pulumi/kubernetes/core/v1/secret");
      const { run } = load("@pulumi/command/local/run");
      const sdk = require("@pulumi/pulumi/resource");
      JSON.stringify({
        provider: Provider.prototype instanceof sdk.ProviderResource,
        secret: Secret.prototype instanceof sdk.CustomResource,
        run: typeof run,
        index: require.resolve("@pulumi/pulumi") in require.cache,
      })`);
    const expected = { provider: true, secret: true, run: "function", index: false };
    expect(JSON.parse(found)).toEqual(expected);
  });

  test("get other parts from the index, and are then those of a user's import", () => {
    // This file calls runtime.registerResourceModule.
    const other = 'load("@pulumi/command/local")';
    expect(evaluated(`${other}; load("${PROVIDER}") === require("${PROVIDER}")`)).toBe("true");
  });
});

test("the index of the SDK loads more packages", () => {
  const index = resolve(installed, "node_modules", "@pulumi", "pulumi");
  expect(packagesLoadedBy(index)).toContain("typescript");
});

test("the bundles of the program, the plugin and the CLI contain our libraries", () => {
  const program = packagesIn("components", "index.js");
  expect(program.filter((name) => !name.startsWith("@pulumi/"))).toEqual([]);
  const optionalOfWs = ["bufferutil", "utf-8-validate"];
  expect(packagesIn("src", "provider", "plugin.js").sort()).toEqual(optionalOfWs);
  const ofDoctor = ["@grpc/grpc-js", "@pulumi/pulumi/proto/provider_grpc_pb"];
  expect(packagesIn("src", "cli", "run.js").sort()).toEqual([...ofDoctor, ...optionalOfWs]);
});

test("the CLI contains neither Pulumi's SDK nor gRPC", () => {
  const modules = readFileSync(compiled("src", "cli", "run.js"), "utf8").match(/^\/\/ \S+$/gm);
  expect(modules).toContain("// src/commands/setup/validate.ts");
  expect(modules?.filter((one) => /@pulumi|@grpc/.test(one))).toEqual([]);
});

test("the help loads no library of a command", () => {
  expect(packagesLoadedBy(compiled("src", "cli", "program.js"))).toEqual(["commander"]);
});

test("the program has only the types of the resources, not their schemas", () => {
  // A bundle names each of its modules, and every schema imports this one.
  const fields = "// src/contract/resources/fields.ts";
  expect(readFileSync(compiled("src", "provider", "plugin.js"), "utf8")).toContain(fields);
  expect(readFileSync(compiled("components", "index.js"), "utf8")).not.toContain(fields);
});

/** The packages that a compiled file names. */
function packagesIn(...path: string[]): string[] {
  const text = readFileSync(compiled(...path), "utf8");
  const names = [...text.matchAll(/(?:require|import)\("([^."][^"]*)"\)/g)].map(([, name]) => name);
  return [...new Set(names)]
    .filter((name) => name !== undefined)
    .filter((name) => !isBuiltin(name));
}

test("the provider loads what only a cluster needs with the first use", () => {
  const loaded = packagesLoadedBy(compiled("src", "provider", "protocol", "server.js"));
  expect(loaded).toContain("@grpc/grpc-js");
  for (const name of ["ws", "yaml"]) expect(loaded).not.toContain(name);
});
