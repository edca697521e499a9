/** The data of `init --gitops` follows the template. */
import { parse } from "yaml";
import { TEMPLATE_SEEDS } from "../../../../../src/commands/setup/init/gitops/template";
import { blocks, read } from "../../../../documents";

const TREE = "templates/site/gitops";

test("the README of the tree shows the seeds that init writes", () => {
  const [example = ""] = blocks(read(`${TREE}/README.md`), "yaml");
  const seeds = { ...TEMPLATE_SEEDS, gitea: { ...TEMPLATE_SEEDS.gitea, node: "kw1" } };
  expect(parse(example)).toHaveProperty("gitops.seeds", seeds);
});
