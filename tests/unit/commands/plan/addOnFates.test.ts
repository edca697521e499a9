/** What a preview says of an add-on that leaves the site. */
import { END, build, step } from "./eventLog";

test.each([
  ["Seed", {}, "it is not uninstalled"],
  ["Seed", { adopter: { name: "a" } }, "Flux prunes and uninstalls it"],
  ["GitSeed", {}, "stays in Gitea"],
  ["FluxControllers", {}, "Flux is not uninstalled"],
])("a removed %s with %j: %s", (type, old, fate) => {
  const { deletions } = build([step(type, "a", { op: "delete", old, new: null }), END]).model;
  expect(deletions).toMatchObject([{ fate: expect.stringContaining(fate), losesData: false }]);
});

test("nothing stays in a cluster that is removed too", () => {
  const steps = ["GitSeed", "K0sCluster"].map((type) =>
    step(type, "a", { op: "delete", old: {}, new: null }),
  );
  expect(build([...steps, END]).model.deletions[0]?.fate).toContain("it ends with the cluster");
});
