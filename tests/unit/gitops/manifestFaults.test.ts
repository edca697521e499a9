/** Mistakes in a manifest get their file, their line and a remedy. */
import { findNoBreakSpace } from "../../../src/gitops/tree/manifestFaults";
import { kustomization, saidAbout, yamlOf } from "./layouts";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const HEAD = "apiVersion: v1\nkind: ConfigMap\n";
const GOOD = `${HEAD}metadata:\n  name: a\n`;

/** `isRefused`: kustomize fails for this manifest, as the real one does. */
async function errorOf(manifest: string, isRefused: boolean): Promise<string> {
  const simple = simplePrograms();
  const kustomize = (directory: string): Promise<string> =>
    isRefused && directory.endsWith("/apps")
      ? Promise.reject(new Error("must build at directory: file is not directory"))
      : simple.kustomize(directory);
  const root = treeOf({
    "cluster/all.yaml": yamlOf(kustomization("apps", "./apps")),
    "apps/a.yaml": manifest,
  });
  return (await saidAbout(root, {}, {}, { ...simple, kustomize })).error;
}

test.each([
  ["after a colon", `${HEAD}metadata:\n  name:\u00a0a\n  namespace: b\n`, 4, true],
  ["before the name", `${HEAD}metadata:\n\u00a0\u00a0name: a\n`, 4, true],
  ["after a dash", `${GOOD}list:\n-\u202fa\n- b\n`, 6, true],
  ["that leaves valid YAML", `${GOOD}data:\n\u00a0 a: b\n`, 6, false],
])("a no-break space %s", async (_, manifest, line, isRefused) => {
  const error = await errorOf(manifest, isRefused);
  expect(error).toContain(`apps/a.yaml:${line}: this line has a no-break space`);
  expect(await errorOf(manifest.replace(/[\u00a0\u202f]/g, " "), false)).toBe("");
});

test.each([
  "a: |\n  \u00a0b\n  c:\u00a0d\n",
  'a: "b\n  \u00a0c"\n',
  "a: b\n  \u00a0c\n",
  "a: 10\u00a0kg # b:\u00a0c\n",
  '- "Note:\u00a0a"\n',
])("a no-break space within a text is allowed: %j", (text) => {
  expect(findNoBreakSpace(text)).toBeUndefined();
});

test.each([
  [`${GOOD}---\n---\n${HEAD}metadata:\nname: b\n`, "7: this object has no metadata.name; add name"],
  [`kind: List\nitems:\n- kind: Secret\n`, "3: this object has no metadata.name"],
  ["# Values\nreplicas: 2\n", "2: this document has no kind"],
  ["- a\n", "1: this document has no kind"],
])("an incomplete object: %j", async (manifest, expected) => {
  const error = await errorOf(manifest, true);
  expect(error).toContain(`apps/a.yaml:${expected}`);
  expect(error).not.toContain("file is not directory");
});

test("any other failure keeps the words of kustomize", async () => {
  expect(await errorOf(`${GOOD}---\n{}\n---\n`, true)).toContain("file is not directory");
});
