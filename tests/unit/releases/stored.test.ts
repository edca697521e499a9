/** Today's code reads what each release has stored. tests/lab/pulumi does so on real hosts. */
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { z } from "zod";
import { verifyBackup } from "../../../src/backups/commands/cluster/archive";
import { Forge } from "../../../src/commands/forge/api";
import { findStackComment } from "../../../src/commands/forge/comments";
import { derivePlanSigningKey } from "../../../src/commands/plan/planKey";
import { BUCKET_STATE } from "../../../dev/lab/release/bucket";
import { machineFiles } from "../../../dev/lab/release/machineFiles";
import { checkOwnership } from "../../../src/base/ownership";
import { parseRecord } from "../../../src/base/record";
import { toPropertyMap } from "../../../src/base/wire";
import { isOurs } from "../../../src/clients/helm/ownership";
import { checkProviderConfig } from "../../../src/provider/protocol/configuration";
import { RESOURCES_BY_TOKEN } from "../../../src/provider/resources";
import { MANAGED_NODE_ANNOTATION } from "../../../src/provider/resources/k0sNode/labelsAndTaints";
import { releasesWith, stateOf } from "../../releases";
import { FakeForge } from "../commands/forge/fakeForge";
import { decrypted } from "./age";

const map = z.record(z.string(), z.unknown());
const texts = z.record(z.string(), z.string());

/** Only a site without our Flux, or without a tree, has these. The recorded site has both. */
const OF_OTHER_SITES = ["microvm:index:FluxWatch", "microvm:index:LoadBalancer"];

const SCHEMA = "offers/provider-schema.json";

test.each(releasesWith(SCHEMA))("the state of %s has each type of its provider", (_, recording) => {
  const { resources } = recording.readJson(SCHEMA, z.object({ resources: map }));
  const wanted = Object.keys(resources).filter((type) => !OF_OTHER_SITES.includes(type));
  const recorded = [...stateOf(recording), ...stateOf(recording, BUCKET_STATE)].map(
    ({ type }) => type,
  );
  expect(new Set(recorded.filter((type) => type.startsWith("microvm:")))).toEqual(new Set(wanted));
});

afterEach(() => jest.restoreAllMocks());

const STATES = ["state.json", BUCKET_STATE].flatMap((file) =>
  releasesWith(file).map(([commit, recording]) => [file, commit, recording] as const),
);

describe.each(STATES)("%s of %s", (file, _, recording) => {
  const ours = stateOf(recording, file).filter(({ type }) => type.startsWith("microvm:"));

  test.each(ours)("the state of $type $id is read, and at most gets an ID", (recorded) => {
    // The certificate in the kubeconfig lasts a year.
    jest.spyOn(Date, "now").mockReturnValue(Date.parse(recorded.modified));
    const resource = RESOURCES_BY_TOKEN.get(recorded.type);
    if (resource === undefined) throw new Error(`there is no resource ${recorded.type}`);
    const [inputs, outputs] = [toPropertyMap(recorded.inputs), toPropertyMap(recorded.outputs)];
    expect(resource.outputs.safeParse(outputs).error).toBeUndefined();
    const checked = resource.check(inputs, inputs);
    expect(checked.faults).toEqual([]);
    const lacksId = recorded.type.endsWith(":Volume") && outputs["identity"] === undefined;
    const changes = resource.diff(outputs, inputs, checked.inputs, []);
    expect([...changes.keys()]).toEqual(lacksId ? ["identity"] : []);
  });
});

describe.each(releasesWith("state.json"))("%s", (_, recording) => {
  const state = stateOf(recording);
  const ours = state.filter(({ type }) => type.startsWith("microvm:"));
  const cluster = ours.find(({ type }) => type === "microvm:index:K0sCluster");

  test("the configuration of its provider is valid", () => {
    const provider = state.find(({ type }) => type === "pulumi:providers:microvm");
    const inputs = toPropertyMap(provider?.inputs ?? {});
    expect(checkProviderConfig(inputs, inputs)).toMatchObject({ faults: [] });
  });

  test("each record on a host or a guest is unchanged, and belongs to its resource", () => {
    const records = readdirSync(recording.at("files"))
      .flatMap((name) => Object.entries(recording.readJson(`files/${name}`, machineFiles)))
      .flatMap(([path, file]) => {
        const kind = /pulumi-microvm\/(\w+)(\/.*)?\.json$/.exec(path)?.[1];
        return kind !== undefined && "text" in file ? [{ path, kind, text: file.text }] : [];
      });
    const kinds = [
      "hosts",
      "systems",
      "closures",
      "volumes",
      "trash",
      "vms",
      "clusters",
      "cluster",
    ];
    expect(records.map(({ kind }) => kind)).toEqual(expect.arrayContaining(kinds));
    for (const { path, kind, text } of records) {
      const urn = parseRecord(text)?.urn ?? "";
      const found = {
        path,
        is: checkOwnership(text, { urn }),
        isKnown: ours.some((r) => r.urn === urn),
      };
      expect(found).toEqual({ path, is: "owned", isKnown: kind !== "trash" });
    }
  });

  test("the labels in its cluster name this stack", () => {
    const metadata = z.object({ labels: texts, annotations: texts });
    const objects = recording.readJson("cluster.json", z.array(z.object({ metadata })));
    const all = objects.map((object) => object.metadata);
    const releases = all.filter(({ labels }) => labels["owner"] === "helm");
    const owned = releases.map(({ labels }) => isOurs(labels, cluster?.urn ?? ""));
    expect(new Set(owned)).toEqual(new Set([true]));
    expect(all.filter(({ annotations }) => MANAGED_NODE_ANNOTATION in annotations)).toHaveLength(1);
  });

  test("its comment is found, with its signature and the hash of its plan", async () => {
    const preview = z.object({ stack: z.string(), hash: z.string() });
    const { stack, hash } = recording.readJson("preview.json", preview);
    const server = await FakeForge.start("github");
    try {
      const { id } = server.comment(7, "robot", recording.read("comment.txt"));
      const options = { apiUrl: server.apiUrl, repository: "me/site", token: "t" };
      const wait = (): Promise<void> => Promise.resolve();
      const forge = new Forge({ ...options, account: "robot", fallbackAccount: "", wait });
      const key = await derivePlanSigningKey({ PULUMI_CONFIG_PASSPHRASE: "lab" });
      const found = await findStackComment(forge, 7, stack, key);
      expect(found).toMatchObject({ id, marker: { hash, isSigned: true } });
    } finally {
      await server.stop();
    }
  });

  test("its backup is whole, and of its cluster", async () => {
    const sealed = { file: recording.at("backup.tar.gz.age"), identity: "unused" };
    const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-age-"));
    const archive = decrypted(readFileSync(sealed.file), recording.read("backup-key.txt"));
    writeFileSync(join(directory, "age.out"), archive);
    writeFileSync(join(directory, "age"), '#!/bin/sh\nexec cat "$0.out"\n', { mode: 0o755 });
    const PATH = [directory, process.env["PATH"]].join(delimiter);
    jest.replaceProperty(process, "env", { ...process.env, PATH });
    const verified = await verifyBackup(sealed).finally(() =>
      rmSync(directory, { recursive: true }),
    );
    const { name, caFingerprint } = cluster?.outputs ?? {};
    expect(verified).toMatchObject({ cluster: name, caFingerprint });
  });
});
