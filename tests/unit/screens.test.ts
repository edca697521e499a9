/** No output in these pages is typed: tests/screens.ts. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../dev/lab/paths";
import { blocks, read } from "../documents";
import { asScreen, expectScreen, readScreens, withoutVaryingParts } from "../screens";

const PAGES = ["backups", "cli", "getting-started", "operations", "recovery", "troubleshooting"];

const calls = readdirSync(join(checkout, "tests", "lab"), { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".ts"))
  .map((file) => read(join("tests", "lab", file)))
  .flatMap((source) => [...source.matchAll(/expectScreen\(\s*"(.+?)",\s*"(.+?)"/g)]);

describe.each(PAGES.map((name) => join("docs", `${name}.md`)))("%s", (page) => {
  const screens = readScreens(page);

  test("has only recorded outputs", () => {
    expect(blocks(read(page), "text")).toEqual([...screens.values()]);
    expect([...screens.values()]).not.toContain("");
  });

  test("has the screens that the scenarios compare", () => {
    const compared = calls.filter(([, one]) => one === page).map(([, , name]) => name);
    expect(new Set(screens.keys())).toEqual(new Set(compared));
  });
});

test.each([
  ["of 2027-01-02 09:16 UTC, 0m ago", "of 2028-11-12 23:01 UTC, 12m ago", true],
  ["3 minutes  0 minutes ago", "12 minutes  1 minute ago", true],
  ["hv1  1.5GiB  ok", "hv1  980MiB    ok", true],
  ["> 9d41e7c3  6 bytes", "> 12345678  8,192 bytes", true],
  ["The pod notes-5d8f7c9b6d-x2k4q", "The pod notes-67b9c44f8-bcdfg", true],
  ["npx pulumi-microvm --stack=lab up", "reading ... 1 s\npulumi-microvm --stack=lab3 up", true],
  ["2 CPU, kw1 2 vCPU", "16 CPU, kw1 4 vCPU", true],
  [
    "pvc-0b8a8d25-d494-40ee-8d9d-6f29\n58d74eea",
    "pvc-810f1a6d-468a-494f-93bc-787b\nf1cda423",
    true,
  ],
  ["--pvc shop/note\ns", "--pvc\n  shop/notes", true],
  ["kw1 on hv1", "kw1 on hv2", false],
  ["1 fault", "2 faults", false],
  ["complete", "complete\nwarning", false],
])("%j and %j count as the same: %s", (one, other, isSame) => {
  const compared = [one, other].map((output) => withoutVaryingParts(asScreen(output)));
  expect(compared[0] === compared[1]).toBe(isSame);
});

test("another output fails, and so does a screen that the page lacks", () => {
  const environment = jest.replaceProperty(process, "env", {});
  try {
    expect(() => expectScreen("docs/troubleshooting.md", "healthy", "other")).toThrow("other");
    expect(() => expectScreen("docs/troubleshooting.md", "none", "")).toThrow("has no screen none");
  } finally {
    environment.restore();
  }
});
