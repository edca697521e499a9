import { setImmediate } from "node:timers/promises";
import type { ScalarTag, Tags } from "yaml";

const scalar = (type: string, test: RegExp, resolve: (text: string) => unknown): ScalarTag => ({
  tag: `tag:yaml.org,2002:${type}`,
  default: true,
  test,
  resolve,
});

/** What Helm and kubectl keep of YAML 1.1: `0400` is octal, and `no` is false. */
const AS_IN_GO = [
  scalar("int", /^[-+]?0[0-7]+$/, (text) => parseInt(text, 8)),
  scalar("bool", /^(y|Y|yes|Yes|YES|on|On|ON)$/, () => true),
  scalar("bool", /^(n|N|no|No|NO|off|Off|OFF)$/, () => false),
];
const OPTIONS = { merge: true, customTags: (tags: Tags): Tags => [...AS_IN_GO, ...tags] };

/**
 * The documents of a YAML stream. Sites without add-ons read none, so `yaml` is loaded late. Large
 * files take a second, so other work continues after each document.
 */
export async function parseYamlStream(text: string): Promise<unknown[]> {
  const { Composer, Parser } = await import("yaml");
  const values: unknown[] = [];
  for (const document of new Composer(OPTIONS).compose(new Parser().parse(text))) {
    values.push(document.toJS());
    await setImmediate();
  }
  return values;
}
