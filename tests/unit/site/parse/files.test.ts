/** Whole files as people and their editors write them. */
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout } from "../../../../dev/lab/paths";
import { loadSiteWithWarnings } from "../../../../src/site/load";
import { SiteError, formatSiteIssue } from "../../../../src/site/parse/issues";
import { loadSite, parseSite } from "../../../siteFiles";
import { faultsOf } from "../cases";

const fixture = (name: string): string => join(checkout, "tests", "fixtures", "site-files", name);
const textOf = (name: string): string => readFileSync(fixture(name), "utf8");
const modelOf = (text: string) => parseSite(text, fixture("x.yaml"));
const CLEAN = textOf("clean.yaml");

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-files-"));
afterAll(() => rmSync(directory, { recursive: true }));

function saved(content: Buffer | string): string {
  writeFileSync(join(directory, "x.yaml"), content);
  return join(directory, "x.yaml");
}

function faultsIn(file: string): string[] {
  try {
    loadSiteWithWarnings(file);
    return [];
  } catch (error) {
    if (error instanceof SiteError) return error.issues.map(formatSiteIssue);
    throw error;
  }
}

/** The edit that gives the clean form of a file, if that is not clean.yaml. */
const CLEANED: Record<string, [string, string]> = {
  "duration-10min.yaml": ["10min", "10m"],
  "address-ipv6-brackets.yaml": ["[2001:db8::11]", "2001:db8::11"],
  "k0s-version-unquoted.yaml": ["1.36", '"1.36"'],
  "values-merge-key.yaml": ["<<: *r", "x: 1"],
  "taint-as-map.yaml": ["{ key: gpu, effect: NoSchedule }", '"gpu:NoSchedule"'],
};

const rows = textOf("expected.tsv")
  .trim()
  .split("\n")
  .slice(1)
  .map((row) => row.split("\t"));

test.each(rows)("%s is %s", (name = "", result, message = "") => {
  if (result === "refused") {
    expect(faultsIn(fixture(name))).toEqual([
      expect.stringMatching(new RegExp(`:\\d+:\\d+\\b.*(${message})`)),
    ]);
    return;
  }
  const edit = CLEANED[name];
  expect(loadSite(fixture(name))).toEqual(modelOf(edit ? textOf(name).replace(...edit) : CLEAN));
});

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");

test.each<[string, Buffer | string]>([
  ["a byte order mark", `\uFEFF${CLEAN}`],
  ["UTF-16LE", utf16(`\uFEFF${CLEAN}`)],
  ["UTF-16BE", utf16(`\uFEFF${CLEAN}`).swap16()],
  ["Latin-1 in a comment", Buffer.from(`# Büro\n${CLEAN}`, "latin1")],
  ["an editor's characters in a comment", `# “a”\u00A0– b\u200B\n${CLEAN}`],
  ["CR LF", CLEAN.replaceAll("\n", "\r\n")],
  ["CR", CLEAN.replaceAll("\n", "\r")],
  ["empty documents", `---\n# a site\n---\n${CLEAN}---\n`],
  [
    "a list of merged maps",
    "x-a: &a { vcpu: 2 }\nx-b: &b { vcpu: 3, ip: 192.0.2.9 }\n" +
      CLEAN.replace("vcpu: 2", "<<: [*a, *b]"),
  ],
])("a file with %s gives the same model", (_, content) => {
  const { model, warnings } = loadSiteWithWarnings(saved(content));
  expect({ model, warnings }).toEqual({ model: modelOf(CLEAN), warnings: [] });
});

const edited = (from: string, to: string): string => CLEAN.replace(from, to);
const withValues = (values: string): string =>
  textOf("values-merge-key.yaml").replace(/values: .*/, `values: ${values}`);

test.each<[string, Buffer | string]>([
  [
    ":4:7 ssh.operatorKeys[0]: there are bytes that are not UTF-8",
    Buffer.from(edited(" operator\n", " Büro\n"), "latin1"),
  ],
  [":15:1: Tabs are not allowed", edited("    vcpu", "\tvcpu")],
  [":10:10 hypervisors.hv1.nic: is not the name", edited("eno1", "eno1\u200B")],
  ["hostKey: is not an SSH public key: it is incomplete", edited("JBTV1vGuF", "…")],
  [":1:20: Implicit keys", `{\\rtf1\\ansi ${CLEAN}}`],
  [":1:1: the file is a list or a single value", "- a: 1\n"],
  [":19:1: there is a second YAML document", `${CLEAN}---\n${CLEAN}`],
  ["put the value in quotes", edited("hostKey: ", "hostKey: |1|c2FsdA==|aGFzaA== ")],
  ["put the value in quotes", edited("hostKey: ", "hostKey: [192.0.2.11]:2222 ")],
  ['put a value that contains ": " in quotes', edited("vGuF", "vGuF root: hv1")],
  ["vm1.vcpu: must be a number", `${edited("vcpu: 2", "vcpu: x")}    restart: a\u00A0– b\n`],
  ["vm1.volumes.var: has no value", `x-v: &v\n  var:\n${CLEAN}    volumes: *v\n`],
  ["the alias *v is inside its own anchor", withValues("&v { a: *v }")],
  ["Helm and YAML differ", withValues("{ a: &r { x: 1 }, b: { x: 2, <<: *r } }")],
])("one error: %s", (message, content) => {
  expect(faultsIn(saved(content))).toEqual([expect.stringContaining(message)]);
});

test("an anchor under x- is read as Helm reads it among the values of a chart", () => {
  const text = `x-v: &v { mode: 0400, debug: no }\n${withValues("{ <<: *v, mode2: 1 }")}`;
  const [release] = modelOf(text).gitOps?.seeds[0]?.releases ?? [];
  expect(release?.values).toEqual({ mode: 256, debug: false, mode2: 1 });
});

describe("limits", () => {
  const nested = (levels: number): string => `${"[".repeat(levels)}${"]".repeat(levels)}`;
  const aliases = (count: number): string => `x-b: [${"*a,".repeat(count)}]\n`;

  test("a large file is not read, and an endless one only up to the limit", () => {
    const file = saved("");
    truncateSync(file, 5 * 2 ** 30);
    for (const one of [file, "/dev/zero"]) {
      expect(faultsIn(one)).toEqual([expect.stringContaining("too large: the limit is 4 MiB")]);
    }
  });

  test.each([
    ["nested too deeply", `x-a: ${nested(100)}`],
    ["nested too deeply", `x-a: ${nested(100_000)}`],
    ["nested too deeply", `x-a:\n${"- ".repeat(100_000)}`],
    ["nested too deeply", `x-a: &a ${nested(60)}\nx-b: ${nested(60).replace("[]", "[*a]")}`],
    ["too many nodes", `x-a: &a [${"1,".repeat(999)}]\n${aliases(251)}`],
    ["too many tokens", "#\n".repeat(1_000_000)],
    ["too much text", `x-a: &a ${"x".repeat(2 ** 16)}\n${aliases(257)}`],
  ])("beyond them: %s", (message, more) => {
    expect(faultsOf(CLEAN + more)).toEqual([expect.stringContaining(message)]);
  });

  test("a chain of jump hosts", () => {
    const [key] = /hostKey: .*/.exec(CLEAN) ?? [];
    const hop = (_: unknown, n: number): string =>
      `    j${n}: { address: a, ${String(key)}${n === 0 ? "" : `, jumpHost: j${n - 1}`} }\n`;
    const chain = (length: number): string =>
      edited("ssh:\n", `ssh:\n  jumpHosts:\n${Array.from({ length }, hop).join("")}`);
    expect(faultsOf(chain(32))).toEqual([]);
    expect(faultsOf(chain(33))).toEqual([
      expect.stringContaining("j32.jumpHost: there are too many"),
    ]);
  });

  test("at them", () => {
    const more = `x-c: ${nested(99)}\nx-a: &a [${"1,".repeat(999)}]\n${aliases(250)}`;
    expect(modelOf(CLEAN + more)).toEqual(modelOf(CLEAN));
  });
});
