/** How references of local flakes reach Nix. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { absoluteFlakeRef, decodeFlakePath, encodeNixPath } from "../../../src/site/flakePath";
import { parseSite } from "../../siteFiles";
import { SITE } from "./cases";

test.each([
  ["../infra", "/srv/my site/infra"],
  ["path:../infra", "path:/srv/my%20site/infra"],
  ["path:../pläne 1?dir=a", "path:/srv/my%20site/pl%C3%A4ne%201?dir=a"],
  ["git+file:../pl%C3%A4ne?dir=a%20b", "git+file:/srv/my%20site/pl%C3%A4ne?dir=a%20b"],
  ["git+file:..?ref=a/b", "git+file:/srv/my%20site?ref=a/b"],
  ["../..?dir=a", "/srv?dir=a"],
  ["path:/srv/a@b+c", "path:/srv/a@b+c"],
  ["github:me/site", "github:me/site"],
])("%s", (reference, expected) => {
  expect(absoluteFlakeRef(reference, "/srv/my site/stacks")).toBe(expected);
});

test("an encoded path is a part of a URL without parameters, and can be decoded", () => {
  const path = "/srv/100% für #1?/.site";
  expect(encodeNixPath(path)).toBe("/srv/100%25%20f%C3%BCr%20%231%3F/.site");
  expect(decodeFlakePath(encodeNixPath(path))).toBe(path);
  expect(decodeFlakePath("/srv/100%")).toBe("/srv/100%");
});

describe("a directory beside the site file", () => {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-site-"));
  mkdirSync(join(directory, "infra"));
  afterAll(() => rmSync(directory, { recursive: true }));
  const parse = (flake: string) =>
    parseSite(SITE.replace("../lab/flake", flake), join(directory, "prod.yaml"));

  test("is not what a name without ./ refers to", () => {
    expect(() => parse("infra")).toThrow(
      "prod.yaml:1:8 flake: Nix looks up infra in its registry, not beside this file; " +
        "write ./infra",
    );
    expect(parse("./infra").flake).toBe(join(directory, "infra"));
    expect(parse("other").flake).toBe("other");
  });
});
