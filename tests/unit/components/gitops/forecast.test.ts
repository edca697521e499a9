/** When the program asks the cluster for a forecast, and what it does without an answer. */
import * as pulumi from "@pulumi/pulumi";
import { SecretValue, revealSecrets } from "../../../../src/base/wire";
import { fluxForecaster } from "../../../../components/gitops/forecast";
import { Provider } from "../../../../components/resources";
import { ASK_CLUSTER_TOKEN } from "../../../../src/contract/askCluster";
import { PROGRAMS } from "../../../../src/gitops/tree/commands";
import {
  CLUSTER_SECRETS,
  SETTINGS_MAP,
  rootKustomization,
} from "../../../../src/gitops/tree/pulumiObjects";
import { proxyKubeDryRun } from "../../../../src/provider/protocol/askCluster";

const SAME = { commit: "c", path: "prod", region: "east", token: "t", status: "seeded" };

/** The number of requests to a cluster that does not answer. */
async function requestsWith(change: object, isPreview: boolean, isPushed = true): Promise<number> {
  const { commit, path, region, token, status } = { ...SAME, ...change };
  const type = "kubernetes:core/v1:Object";
  const urn = (name: string, parent = "GitOps"): string =>
    `urn:pulumi:prod::site::pulumi-microvm:components:${parent}$${type}::${name}`;
  const outputs = {
    seed: { type: "microvm:index:GitSeed", outputs: { commit: "c", status } },
    [urn("settings")]: { type, outputs: { ...SETTINGS_MAP, data: { region: "east" } } },
    [urn("secrets")]: {
      type,
      outputs: { ...CLUSTER_SECRETS, data: pulumi.secret({ token: btoa("t") }) },
    },
    [urn("root")]: { type, outputs: rootKustomization("prod", false) },
    [urn("team", "Site")]: { type, outputs: rootKustomization("of-the-user", false) },
  };
  let requests = 0;
  const call = ({ token: name }: pulumi.runtime.MockCallArgs) => {
    if (name !== ASK_CLUSTER_TOKEN) return { outputs };
    requests++;
    return { answer: JSON.stringify({ silence: ["no controller answers"] }) };
  };
  const newResource = () => ({ id: "id", state: {} });
  await pulumi.runtime.setMocks({ newResource, call }, "site", "prod", isPreview);
  const microvm = new Provider("site", { hosts: "{}", agent: false, identityFiles: [] });
  const parent = new pulumi.ComponentResource("a:b:C", "gitops", {}, { providers: { microvm } });
  const settings = { settings: { region }, secrets: { token } };
  const tree = { objects: [], excluded: [], unread: [] };
  const reading = { directory: "", path, settings, tree, programs: PROGRAMS };
  const push = isPushed ? { commit, faults: [] } : undefined;
  await fluxForecaster(reading, push, isPushed)(parent, pulumi.output("AB"), []);
  return requests;
}

beforeAll(() => jest.spyOn(console, "log").mockImplementation(() => undefined));

test("an unchanged commit costs one request, for open renames, and needs no answer", async () => {
  expect(await requestsWith({}, false)).toBe(1);
});

test.each(Object.keys(SAME))("with another %s, only a preview needs no answer", async (key) => {
  // The first three lists are sent together.
  expect(await requestsWith({ [key]: "other" }, true)).toBe(3);
  await expect(requestsWith({ [key]: "other" }, false)).rejects.toThrow(
    /Nothing is pushed.*no controller answers/,
  );
});

test("with another Git server, an up needs no answer", async () => {
  expect(await requestsWith({}, false, false)).toBe(1);
});

test("the provider sends only reads and dry runs, and its answer is secret", async () => {
  const ask = (method: string) => {
    const question = JSON.stringify({ method, path: "/api/v1/namespaces/a", headers: {} });
    return proxyKubeDryRun(
      { request: (_, { path }) => Promise.resolve({ status: 200, body: path }) },
      new AbortController().signal,
      { question },
    );
  };
  const result = await ask("PATCH");
  expect(result["answer"]).toBeInstanceOf(SecretValue);
  expect(revealSecrets(result)["answer"]).toContain("/a?dryRun=All");
  await expect(ask("DELETE")).rejects.toThrow(/method/);
});
