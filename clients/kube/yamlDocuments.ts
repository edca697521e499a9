import { setImmediate } from "node:timers/promises";

/**
 * The documents of a YAML stream. Passes without changes read none, so `yaml` is loaded late. Large
 * files take a second, so other work continues after each document.
 */
export async function yamlDocuments(text: string): Promise<unknown[]> {
  const { Composer, Parser } = await import("yaml");
  const values: unknown[] = [];
  for (const document of new Composer().compose(new Parser().parse(text))) {
    values.push(document.toJS());
    await setImmediate();
  }
  return values;
}
