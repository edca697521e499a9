/** Each link of the documentation, and each page that the code names, exists with its heading. */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, normalize, relative } from "node:path";
import { z } from "zod";
import { checkout } from "../../dev/lab/paths";
import { EVERY_PAGE, links, read } from "../documents";

/** Installed, built or generated, or recorded from a release that had other pages. */
const SKIPPED = ["node_modules", "bin", ".git", ".site", ".pulumi", "coverage", "fixtures"];
/** A path from the checkout, with its anchor. Not the end of a longer path or of a URL. */
const NAMED_PAGE = /(?<![\w./-])docs\/[\w./-]*\w(#[\w-]+)?/g;
/** How messages name the folder of the pages. */
const INSTALLED = /\$\{DOCS\}|node_modules\/pulumi-microvm\/docs/g;

test.each([...EVERY_PAGE])("%s links to files and headings that exist", (page) => {
  const text = read(page);
  const pictures = [...text.matchAll(/ src(?:set)?="([^"]+)"/g)].map(([, path = ""]) => path);
  const fromCheckout = (target: string): string =>
    target.startsWith("#") ? page + target : normalize(join(dirname(page), target));
  expect([...links(text), ...pictures].map(fromCheckout).filter(isBroken)).toEqual([]);
});

test("the manual links only to files that the npm package has", () => {
  const { files } = z
    .object({ files: z.array(z.string()) })
    .parse(JSON.parse(read("package.json")));
  const isPacked = (path: string): boolean =>
    files.some((entry) => path === entry || path.startsWith(`${entry}/`));
  const linked = EVERY_PAGE.filter((page) => page.startsWith("docs"))
    .flatMap((page) => links(read(page)))
    .map((target) => join("docs", target.replace(/#.*/, "")));
  expect(linked).toContain("CHANGELOG.md");
  expect(linked.filter((path) => !isPacked(path))).toEqual([]);
});

test("the README links every page", () => {
  const linked = links(read("README.md"));
  expect(EVERY_PAGE.filter((page) => page.startsWith("docs") && !linked.includes(page))).toEqual(
    [],
  );
});

test("the code names pages and headings that exist", () => {
  const named = filesIn(checkout).flatMap((file) =>
    [...read(file).replaceAll(INSTALLED, "docs").matchAll(NAMED_PAGE)].map(([target]) => ({
      file,
      target,
    })),
  );
  expect(named.length).toBeGreaterThan(50);
  expect(named.filter(({ target }) => isBroken(target))).toEqual([]);
});

test("a missing file and a missing heading count as broken", () => {
  const targets = ["README.md#limits", "README.md#nowhere", "nowhere.md"];
  expect(targets.map(isBroken)).toEqual([false, true, true]);
});

/** `target` is a path from the checkout, with or without an anchor. */
function isBroken(target: string): boolean {
  const [file = "", anchor] = target.split("#");
  if (!existsSync(join(checkout, file))) return true;
  return anchor !== undefined && !anchors(read(file)).includes(anchor);
}

/**
 * As GitHub and Gitea make anchors of headings. A comment in a code block is no heading.
 * `<a id>` keeps the former anchor of a heading, for the messages that name it.
 */
function anchors(text: string): string[] {
  const prose = text.replaceAll(/^( *)```[^]*?^\1```$/gm, "");
  return [...prose.matchAll(/(?<=^#+ ).*|(?<=^<a id=")[\w-]+/gm)].map(([title]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w\- ]/g, "")
      .replaceAll(" ", "-"),
  );
}

function filesIn(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => !SKIPPED.includes(name) && !name.endsWith(".log"))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return filesIn(path);
      return entry.isFile() ? [relative(checkout, path)] : [];
    });
}
