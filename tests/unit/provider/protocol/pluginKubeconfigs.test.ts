/** Which files in TMPDIR the provider removes when it ends. */
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { makeKubeconfig } from "../../../../src/clients/k0s/kubeconfig";
import { removePluginKubeconfigs } from "../../../../src/provider/protocol/pluginKubeconfigs";
import { CA } from "../../../scripts/fakeK0s";

const FINGERPRINT = new X509Certificate(CA).fingerprint256;
const identity = { ca: CA, cert: CA, key: "k", expires: new Date(0) };
const SAVED = makeKubeconfig("lab", "https://192.0.2.21:6443", identity);
/** As the plugin and kubectl write it. */
const REWRITTEN = stringify(parse(SAVED), { sortMapEntries: true, indentSeq: false, lineWidth: 0 });

function isRemoved(text: string, cluster: string, sinceMs?: number): boolean {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-plugin-"));
  try {
    writeFileSync(join(directory, "kubeconfig24816"), text);
    removePluginKubeconfigs([cluster], directory, sinceMs);
    return readdirSync(directory).length === 0;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test.each([
  [FINGERPRINT, true],
  ["lab", true],
  ["office", false],
])("in a run on the cluster %s, the plugin's file is removed: %s", (cluster, expected) => {
  expect(isRemoved(REWRITTEN, cluster)).toBe(expected);
});

test.each([
  ["is saved from the stack", SAVED],
  ["has a second login", `${REWRITTEN}- name: office\n  user:\n    token: sample\n`],
  ["has a second cluster", REWRITTEN.replace("contexts:", "- name: office\ncontexts:")],
  ["has another user", REWRITTEN.replaceAll("pulumi-microvm@lab", "alice")],
])("a file that %s stays", (_, text) => {
  expect(isRemoved(text, FINGERPRINT)).toBe(false);
});

test("a file from before the run stays", () => {
  expect(isRemoved(REWRITTEN, FINGERPRINT, Date.now() + 3_600_000)).toBe(false);
});
