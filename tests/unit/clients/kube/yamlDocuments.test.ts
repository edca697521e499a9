/** YAML streams, such as the manifests of Flux and of charts. */
import { parseYamlStream } from "../../../../src/clients/kube/yamlDocuments";

test("reads all documents, and other work continues in the meantime", async () => {
  const order: string[] = [];
  const reading = parseYamlStream("---\na: 1\n---\n# nothing\n---\n- b\n").then((documents) => {
    order.push("read");
    return documents;
  });
  setImmediate(() => order.push("other work"));
  expect(await reading).toEqual([{ a: 1 }, null, ["b"]]);
  expect(order).toEqual(["other work", "read"]);
});

test("an empty stream has no documents", async () => {
  expect(await parseYamlStream("")).toEqual([]);
});
