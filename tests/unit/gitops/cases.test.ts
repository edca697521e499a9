/** tests/kube/trees.test.ts has the same cases with `validate` and the real kustomize. */
import { loadSiteWithWarnings } from "../../../src/site/load";
import { CASES, copyCase } from "../../fixtures/gitops-cases/cases";
import { saidAbout } from "./layouts";
import { removeTrees, treeOf } from "./simpleTree";

afterAll(removeTrees);

test.each(CASES.filter(({ isRealOnly }) => isRealOnly !== true))(
  "$name, after `$prepare`",
  async (one) => {
    const { gitOps, ...site } = loadSiteWithWarnings(copyCase(one, treeOf({}))).model;
    expect(gitOps?.tree).toBeDefined();
    const { error, warnings } = await saidAbout("", { ...gitOps, site });
    expect(error).toMatch(one.refusal ?? /^$/);
    expect(warnings.join("\n")).toMatch(one.warning ?? /^$/);
  },
);
