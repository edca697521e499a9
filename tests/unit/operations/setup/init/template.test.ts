/** The data of `init --gitops` follows the template. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { sha256 } from "../../../../../base/hash";
import {
  TEMPLATE_SEEDS,
  TEMPLATE_FILE_HASHES,
} from "../../../../../operations/setup/init/gitops/template";
import { blocks, read } from "../../../../documents";

const TREE = "templates/site/gitops";

test("the README of the tree shows the seeds that init writes", () => {
  const [example = ""] = blocks(read(`${TREE}/README.md`), "yaml");
  const seeds = { ...TEMPLATE_SEEDS, gitea: { ...TEMPLATE_SEEDS.gitea, node: "kw1" } };
  expect(parse(example)).toHaveProperty("gitops.seeds", seeds);
});

test("each file has its current hash; after a change, move the old one to `earlier`", () => {
  const directory = join(__dirname, "../../../../..", TREE);
  const actual = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => path.includes("/") && path.endsWith(".yaml"))
    .map((path) => [path, sha256(read(`${TREE}/${path}`))]);
  const recorded = Object.entries(TEMPLATE_FILE_HASHES).map(([path, { current }]) => [
    path,
    current,
  ]);
  expect(Object.fromEntries(recorded)).toEqual(Object.fromEntries(actual));
});
