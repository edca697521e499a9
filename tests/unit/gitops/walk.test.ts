/** How often the reader of a tree looks up variables. */
import { SETTINGS_MAP, rootKustomization } from "../../../src/gitops/tree/pulumiObjects";
import { GitCheckout } from "../../../src/gitops/tree/checkout";
import { KustomizeBuilder } from "../../../src/gitops/tree/kustomize";
import { FluxSourceResolver } from "../../../src/gitops/tree/sources";
import { kubeKey } from "../../../src/gitops/tree/objects";
import { walkFluxTree } from "../../../src/gitops/tree/walk";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const kustomization = (name: string): string => `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: ${name}, namespace: flux-system }
spec:
  path: ./apps
  sourceRef: { kind: GitRepository, name: flux-system }
  postBuild: { substituteFrom: [{ kind: ConfigMap, name: cluster-settings }] }
`;

test("known variables are looked up once for each Kustomization", async () => {
  const names = Array.from({ length: 20 }, (_, index) => `app${index}`);
  const copy = treeOf({
    "cluster/apps.yaml": names.map(kustomization).join("---\n"),
    "apps/app.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: app }\n",
  });
  const object = { ...SETTINGS_MAP, data: { REGION: "eu" } };
  const read = jest.fn(() => Promise.resolve({ object, redacted: object }));
  const settings = { ...kubeKey(SETTINGS_MAP), origin: { file: "", kustomization: "" }, read };
  const programs = simplePrograms();
  const root = rootKustomization("cluster", false);
  const scratch = treeOf({});
  const workspace = {
    sources: new FluxSourceResolver(await GitCheckout.of(programs.command, copy), root),
    builder: new KustomizeBuilder(programs.kustomize, scratch),
    secrets: { sops: { run: programs.command }, areUnknown: false },
    isOffline: false,
  };
  const { objects, unread } = await walkFluxTree(workspace, root, [settings]);
  expect(unread).toEqual([]);
  expect(objects.filter(({ name }) => name === "app")).toHaveLength(names.length);
  expect(read).toHaveBeenCalledTimes(names.length);
});

test("a build that one read has given up is run by the next one", async () => {
  const copy = treeOf({
    "cluster/app.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: app }\n",
  });
  const programs = simplePrograms();
  const root = rootKustomization("cluster", false);
  const sources = new FluxSourceResolver(await GitCheckout.of(programs.command, copy), root);
  const source = await sources.of(root, []);
  if (!("artifact" in source)) throw new Error(source.why);
  const content = { object: root, redacted: root };
  const started = new Map();
  const newBuilder = () => new KustomizeBuilder(programs.kustomize, treeOf({}), false, started);

  const first = newBuilder();
  const givenUp = expect(first.build(source.artifact, content)).rejects.toThrow(
    "the tree is closed",
  );
  await first.close();
  await givenUp;
  expect((await newBuilder().build(source.artifact, content)).documents).toHaveLength(1);
});
