/** Checks the plugin with the real engine: alone, and with the checks of our program. */
import { X509Certificate } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { removePluginKubeconfigs } from "../../../../src/provider/protocol/pluginKubeconfigs";
import { ensureEngine } from "../../install/engine";
import { testIdentity } from "../../kubernetes/apiServer";
import type { ApiServer } from "../../kubernetes/apiServer";
import { WITHOUT_PASSPHRASE, startOwnKeyService } from "../../standIns/keyService";
import type { RunRecord } from "../record";
import { failure, holds, matches, same } from "../report";
import type { Report } from "../report";
import { Stack } from "./stack";

const FINGERPRINT = "AB:CD";
const CANARY = Buffer.from("hunter2-canary").toString("base64");
const OBJECTS = 3;

interface Subject {
  api: ApiServer;
  stack: Stack;
  /** The variables of a run that reaches the API. */
  here: Record<string, string>;
  /** A kubeconfig of a server that does not answer. */
  away: string;
}

export async function withEngine(
  report: Report,
  api: ApiServer,
  record: RunRecord,
  command: readonly string[],
): Promise<void> {
  await ensureEngine();
  const keyService = await startOwnKeyService((pid) => record.addProcess(pid));
  const stack = new Stack(record.directory, command, keyService);
  await stack.pulumi({}, "stack", "init", "contract", WITHOUT_PASSPHRASE);
  const here = { FINGERPRINT, PORT: String(api.port), KUBECONFIG_OF: api.kubeconfig };
  const away = api.kubeconfig.replace(/server: .*/, "server: https://127.0.0.1:1");
  for (const part of [previews, skippedChanges, manualChanges, leftovers]) {
    await part(report, { api, stack, here, away });
  }
}

async function previews(report: Report, { api, stack, here, away }: Subject): Promise<void> {
  await report.step(
    "engine: without a cluster yet, a preview shows what will be made",
    async () => {
      // OBJECTS, the stack and the provider.
      same(await stack.preview({}), { create: OBJECTS + 2 });
    },
  );
  await report.step("engine: makes the objects, and then has nothing to do", async () => {
    await stack.pulumi(here, "up", "--yes", "--skip-preview");
    same(await stack.preview(here), { same: OBJECTS + 2 });
  });
  await report.check("engine: a renewed kubeconfig updates the provider alone", async () => {
    const renewed = { FINGERPRINT, KUBECONFIG_OF: `${api.kubeconfig}# renewed\n` };
    same(await stack.preview(renewed), { same: OBJECTS + 1, update: 1 });
  });
  await report.check("engine: a kubeconfig that is not known yet replaces nothing", async () => {
    // The engine does not call the plugin in this case, and shows each object as updated.
    same(await stack.preview({ FINGERPRINT }), { same: 1, update: OBJECTS + 1 });
  });
  await report.check(
    "engine: a preview of a cluster that is away shows what is recorded",
    async () => {
      const changes = await stack.preview({ FINGERPRINT, KUBECONFIG_OF: away, SIZE: "2" });
      same(changes, { same: OBJECTS + 1, update: 1 });
    },
  );
  await report.check("engine: changed data is an update in place", async () => {
    const changed = { ...here, SIZE: "2" };
    same(await stack.preview(changed), { same: OBJECTS + 1, update: 1 });
  });
}

async function skippedChanges(report: Report, { api, stack, here, away }: Subject): Promise<void> {
  const size = (): Promise<string> =>
    api.kubectl(["-n=engine", "get", "configmap", "settings", "-o=jsonpath={.data.SIZE}"]);
  const changed = { ...here, SIZE: "2" };
  await report.check("engine: an object that the user excludes is only a warning", async () => {
    const text = await stack.up(changed, "--exclude=**::settings");
    matches(text, /warning: ConfigMap engine\/settings differs from the site/);
  });
  await report.check("engine: up fails if the plugin skips a change", async () => {
    const text = await failure(stack.up({ ...changed, KUBECONFIG_OF: away }));
    matches(text, /ConfigMap engine\/settings was not applied[^]*PULUMI_K8S_CLIENT_TIMEOUT=600/);
    same(await size(), "1");
  });
  await report.check("engine: the remedy applies it, and the stack keeps the limit", async () => {
    await stack.up({ ...changed, PULUMI_K8S_CLIENT_TIMEOUT: "600" });
    same(await size(), "2");
    same(await stack.preview(changed), { same: OBJECTS + 2 });
    matches(stack.state(), /timeout\\":600/);
  });
}

async function manualChanges(report: Report, { api, stack, here, away }: Subject): Promise<void> {
  const metadata = { name: "key", namespace: "engine" };
  const apply = (more: object): Promise<string> =>
    api.kubectl(
      ["apply", "--filename=-"],
      JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata, ...more }),
    );
  const data = async (): Promise<unknown> =>
    JSON.parse(await api.kubectl(["-n=engine", "get", "secret", "key", "-o=jsonpath={.data}"]));
  await apply({ data: { key: "YQ==", theirs: CANARY } });
  await report.check("engine: up fails for drift that an outage has hidden", async () => {
    const text = await failure(stack.up({ ...here, CONNECTION: "new" }, "--refresh=false"));
    matches(text, /Secret engine\/key was not applied: it has changed in the cluster/);
  });
  await report.check("engine: a Secret stays secret, also after kubectl apply", async () => {
    const printed = await stack.pulumi(here, "refresh", "--yes", "--skip-preview", "--diff");
    const text = printed + stack.state();
    holds(!text.includes(CANARY) && !text.includes("hunter2"), "no plain secret");
    holds(!text.includes("client-key-data"), "no plain kubeconfig");
  });
  await report.check("engine: up fails if the plugin skips the removal of an entry", async () => {
    const text = await failure(stack.up({ ...here, ENTRY: "", KUBECONFIG_OF: away }));
    matches(text, /Secret engine\/key was not applied: the plugin/);
  });
  await report.check("engine: an update removes our entry, and keeps that of kubectl", async () => {
    await stack.up({ ...here, ENTRY: "renamed" });
    same(await data(), { empty: "", renamed: CANARY, theirs: CANARY });
    await stack.up({ ...here, ENTRY: "" });
    same(await data(), { theirs: CANARY });
  });
  await report.check("engine: the preview refuses a Secret of another type", async () => {
    const remove = ["-n", "engine", "delete", "secret", "key"];
    await api.kubectl(remove);
    await apply({ type: "example.org/other" });
    const text = await failure(stack.pulumi(here, "preview", "--refresh"));
    matches(text, new RegExp(`Secret engine/key cannot be updated[^]*kubectl ${remove.join(" ")}`));
    await api.kubectl(remove);
  });
  await report.check("engine: its remedy works, also for a Secret without entries", async () => {
    await stack.up({ ...here, ENTRY: "" });
    same(await stack.preview({ ...here, ENTRY: "" }), { same: OBJECTS + 2 });
  });
}

async function leftovers(report: Report, { api, stack, here }: Subject): Promise<void> {
  await report.check("engine: the provider recognizes the kubeconfigs of the plugin", () => {
    const files = (): string[] =>
      readdirSync(stack.temporary).filter((name) => name.startsWith("kubeconfig"));
    writeFileSync(join(stack.temporary, "kubeconfig2026"), api.kubeconfig);
    removePluginKubeconfigs(["another cluster"], stack.temporary);
    holds(files().length > 1, "the plugin has left its files");
    const { fingerprint256 } = new X509Certificate(testIdentity().ca);
    removePluginKubeconfigs([fingerprint256], stack.temporary);
    same(files(), ["kubeconfig2026"]);
  });
  await report.check("engine: the refresh of a stopped cluster names that cause", async () => {
    await stack.up({ ...here, STOPPED: "1" });
    const text = await stack.pulumi(here, "refresh", "--yes", "--skip-preview");
    matches(text, /the-site-stops-this-cluster/);
    holds(!text.includes("KUBERNETES_MASTER"), "no advice on KUBERNETES_MASTER");
  });
  await report.check("engine: a destroy deletes nothing in the cluster", async () => {
    await stack.pulumi(here, "destroy", "--yes", "--skip-preview");
    const left = await api.kubectl([
      "get",
      "configmap,secret",
      "--namespace=engine",
      "--output=name",
    ]);
    same(left.trim().split("\n").sort(), ["configmap/settings", "secret/key"]);
  });
}
