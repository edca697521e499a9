/**
 * Checks the behavior of the plugin `kubernetes` on which the program relies. Uses the plugin's own
 * protocol and an API server of the lab. `--plugin PATH` checks another plugin.
 */
import { join } from "node:path";
import { SecretValue, UNKNOWN_VALUE, isPropertyMap } from "../../../../src/base/wire";
import type { WireValue, WireMap } from "../../../../src/base/wire";
import { ensureKubernetes } from "../../kubernetes/ensure";
import { builtKubernetesPlugin, standInOf } from "../../install/plugins";
import type { RunRecord } from "../record";
import { failure, holds, matches, same } from "../report";
import type { Report } from "../report";
import { ApiServer } from "../../kubernetes/apiServer";
import { withEngine } from "./engine";
import { configMap, customResource, definition, namespace, secret } from "./objects";
import { Plugin } from "./plugin";
import type { Subject } from "./plugin";
import { unreachable } from "./unreachable";

export interface KubernetesOptions {
  /** Default: the lab's stand-in. */
  plugin?: string;
  /** The official plugin, built from its Go module. */
  official: boolean;
}

/** As components/gitops configures the provider. */
export const CONFIG = {
  clusterIdentifier: "AB:CD",
  enableServerSideApply: "true",
  skipUpdateUnreachable: "true",
  deleteUnreachable: "false",
  enableSecretMutable: "true",
  enableConfigMapMutable: "true",
  upsertExistingObjects: "true",
} as const;

export async function kubernetesSuite(
  report: Report,
  record: RunRecord,
  options: KubernetesOptions,
): Promise<void> {
  const command = await commandOf(options);
  const api = await ApiServer.start(
    { directory: join(record.directory, "api"), process: (pid) => record.addProcess(pid) },
    await ensureKubernetes(),
  );
  const started: Plugin[] = [];
  const plugin = async (config: Record<string, string> = {}): Promise<Plugin> => {
    const made = await Plugin.start(command, record.directory);
    started.push(made);
    await made.configure({ ...CONFIG, kubeconfig: api.kubeconfig, ...config });
    return made;
  };
  try {
    const subject = { api, plugin };
    await configuration(report, subject);
    await objects(report, subject);
    // The official module does not have this option yet, and always applies.
    if (!options.official) await withoutUpsert(report, subject);
    await otherWriters(report, subject);
    await customKinds(report, subject);
    await unreachable(report, subject);
    await withEngine(report, api, record, command);
  } finally {
    for (const one of started) one.stop();
    await api.stop();
  }
}

async function commandOf({ plugin, official }: KubernetesOptions): Promise<string[]> {
  if (plugin !== undefined) return [plugin];
  return official ? [await builtKubernetesPlugin()] : standInOf("kubernetes");
}

async function configuration(report: Report, { api, plugin }: Subject): Promise<void> {
  const { kubeconfig } = api;
  const elsewhere = kubeconfig.replace(/server: .*/, "server: https://198.18.0.9:6443");
  const renewed = kubeconfig.replace(/client-key-data: .*/, "client-key-data: YQ==");
  const one = await plugin();
  const replaces = async (olds: WireMap, news: WireMap): Promise<string[]> => {
    const { replaces: found } = await one.diffConfig(olds, news);
    return found;
  };
  const identified = { clusterIdentifier: "AB", kubeconfig };
  await report.check("an unchanged configuration has no difference", async () => {
    same((await one.diffConfig(identified, identified)).changed, false);
  });
  await report.check("with the same identifier, nothing replaces the provider", async () => {
    same(await replaces(identified, { ...identified, kubeconfig: renewed }), []);
    same(await replaces(identified, { ...identified, kubeconfig: elsewhere }), []);
    same(await replaces(identified, { ...identified, kubeconfig: UNKNOWN_VALUE }), []);
  });
  await report.check("another identifier replaces it", async () => {
    same(await replaces(identified, { ...identified, clusterIdentifier: "CD" }), [
      "clusterIdentifier",
    ]);
  });
  await report.check("an identifier that is added replaces nothing", async () => {
    same(await replaces({ kubeconfig }, { clusterIdentifier: "AB", kubeconfig }), []);
  });
  await report.check("without an identifier, another server replaces it", async () => {
    same(await replaces({ kubeconfig }, { kubeconfig: elsewhere }), ["kubeconfig"]);
    same(await replaces({ kubeconfig }, { kubeconfig: renewed }), []);
    same(await replaces({ kubeconfig }, { kubeconfig: UNKNOWN_VALUE }), ["kubeconfig"]);
  });
}

async function objects(report: Report, { api, plugin }: Subject): Promise<void> {
  const one = await plugin();
  await report.step("a preview of a creation makes nothing", async () => {
    const { id } = await one.create(namespace("app"), true);
    same(id, "");
    same((await api.kubectl(["get", "namespace", "app", "--ignore-not-found"])).trim(), "");
  });
  await report.step("an object in a namespace that does not exist can be previewed", async () => {
    await one.create(secret("YQ=="), true);
  });
  await report.step("creates objects under the annotated manager", async () => {
    same((await one.create(namespace("app"))).id, "app");
    same((await one.create(configMap({ a: "1" }))).id, "app/settings");
    const fields = ".metadata.managedFields[*]";
    const shown = await api.kubectl([
      "get",
      "configmap",
      "settings",
      "--namespace=app",
      "--show-managed-fields",
      `--output=jsonpath={${fields}.manager}/{${fields}.operation}`,
    ]);
    same(shown, "pulumi-microvm/Apply");
  });
  await report.check(
    "marks the data of a Secret as secret, also where the inputs do not",
    async () => {
      const { inputs, state } = await one.create(secret("YQ=="));
      for (const map of [inputs, state, mapIn(state["__inputs"])]) {
        holds(map["data"] instanceof SecretValue, "data is a secret");
      }
      same((await one.diff({ id: "app/key", inputs, state }, secret("YQ=="))).changed, false);
    },
  );
  const recorded = await one.create(configMap({ a: "1" }));
  await report.check("an unchanged object has no difference, also after a read", async () => {
    same((await one.diff(recorded, configMap({ a: "1" }))).changed, false);
    const read = await one.read(recorded);
    same(read?.inputs, recorded.inputs, "inputs");
    same(read !== undefined && (await one.diff(read, recorded.inputs)).changed, false);
  });
  await report.check("changed, added and removed data is an update in place", async () => {
    const { paths, replaces } = await one.diff(recorded, configMap({ "b.c": "2" }));
    same([paths, replaces], [["data.a", 'data["b.c"]'], []]);
    await one.update(recorded, configMap({ a: "2" }), true);
    same(await dataOf(api), { a: "1" }, "data after a preview");
    const updated = await one.update(recorded, configMap({ "b.c": "2" }));
    same(await dataOf(api), { "b.c": "2" });
    same((await one.diff(updated, configMap({ "b.c": "2" }))).changed, false);
  });
  await report.check("changes that the program ignores are none", async () => {
    same((await one.diff(recorded, configMap({ a: "3" }), ["data"])).changed, false);
  });
  await report.check("another name replaces the object", async () => {
    const { replaces } = await one.diff(recorded, configMap({ a: "1" }, {}, "other"));
    same(replaces, ["metadata.name"]);
  });
  await report.check(
    "without mutable Secrets, changed data replaces one in its place",
    async () => {
      const strict = await plugin({ enableSecretMutable: "false" });
      const made = await strict.create(secret("YQ=="));
      const { replaces, deleteBeforeReplace } = await strict.diff(made, secret("Yg=="));
      same([replaces, deleteBeforeReplace], [["data.key"], true]);
      same((await one.diff(made, secret("Yg=="))).replaces, []);
    },
  );
  await report.check("a value that is not known yet can be previewed", async () => {
    const { state } = await one.create(configMap({ a: UNKNOWN_VALUE }, {}, "later"), true);
    same(mapIn(state["data"])["a"], UNKNOWN_VALUE);
    same((await one.diff(recorded, configMap({ a: UNKNOWN_VALUE }))).changed, true);
  });
  await report.check("an object that exists is applied to", async () => {
    await one.create(configMap({ a: "9" }));
    same(await dataOf(api), { a: "9" });
  });
  await report.check("deletes, and what is gone is gone", async () => {
    // Only the API server runs here, without a garbage collector.
    const background = { "pulumi.com/deletionPropagationPolicy": "background" };
    const made = await one.create(configMap({ a: "1" }, background, "short-lived"));
    await one.remove(made);
    same(await one.read(made), undefined);
    await one.remove(made);
  });
}

function withoutUpsert(report: Report, { plugin }: Subject): Promise<void> {
  return report.check("without upsertExistingObjects, it is refused", async () => {
    const strict = await plugin({ upsertExistingObjects: "false" });
    matches(await failure(strict.create(configMap({ a: "1" }))), /already exists/);
  });
}

async function otherWriters(report: Report, { api, plugin }: Subject): Promise<void> {
  const one = await plugin();
  const inputs = configMap({ a: "1" }, {}, "shared");
  const made = await one.create(inputs);
  const apply = (data: object): Promise<string> =>
    api.kubectl(
      ["apply", "--server-side", "--force-conflicts", "--field-manager=other", "--filename=-"],
      JSON.stringify({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "shared", namespace: "app" },
        data,
      }),
    );
  await report.check("fields of others are not drift, and stay", async () => {
    await apply({ b: "2" });
    const read = await one.read(made);
    same(read !== undefined && (await one.diff(read, inputs)).changed, false);
    const updated = await one.update(made, configMap({ a: "3" }, {}, "shared"));
    same(await dataOf(api, "shared"), { a: "3", b: "2" });
    await one.update(updated, inputs);
  });
  await report.check("a field that others changed is drift, and an update conflicts", async () => {
    await apply({ a: "theirs", b: "2" });
    const read = await one.read(made);
    const found = read === undefined ? undefined : await one.diff(read, inputs);
    same(found?.paths, ["data.a"]);
    matches(await failure(one.update(read ?? made, inputs)), /conflict[^]*"pulumi-microvm"/);
    same(await dataOf(api, "shared"), { a: "theirs", b: "2" });
  });
  await report.check("pulumi.com/patchForce takes the field over", async () => {
    const forced = configMap({ a: "1" }, { "pulumi.com/patchForce": "true" }, "shared");
    await one.update(made, forced);
    same(await dataOf(api, "shared"), { a: "1", b: "2" });
  });
}

async function customKinds(report: Report, { api, plugin }: Subject): Promise<void> {
  const one = await plugin();
  await report.check("an object of a kind that does not exist yet can be previewed", async () => {
    const { state } = await one.create(customResource("1"), true);
    same(state["kind"], "Thing");
  });
  await report.check("a creation waits a while for its kind", async () => {
    const made = one.create(customResource("1"));
    await api.kubectl(["apply", "--filename=-"], JSON.stringify(definition));
    const recorded = await made;
    same(recorded.id, "app/thing");
    same((await one.diff(recorded, customResource("2"))).paths, ["spec.size"]);
    same((await one.diff(recorded, customResource("2"))).replaces, []);
    const updated = await one.update(recorded, customResource("2"));
    same((await one.diff(updated, customResource("2"))).changed, false);
  });
}

async function dataOf(api: ApiServer, name = "settings"): Promise<unknown> {
  const args = ["get", "configmap", name, "--namespace=app", "--output=jsonpath={.data}"];
  return JSON.parse(await api.kubectl(args));
}

function mapIn(value: WireValue | undefined): WireMap {
  if (isPropertyMap(value)) return value;
  throw new Error("expected a map");
}
