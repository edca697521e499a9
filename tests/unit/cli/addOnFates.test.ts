/** What a preview says of an add-on that leaves the site. */
import { END, build, step } from "./eventLog";

test.each([
  ["Seed", {}, "it stays in the cluster"],
  ["Seed", { adopter: { name: "a" } }, "Flux prunes and uninstalls it"],
  ["GitSeed", {}, "stays in Gitea"],
  ["FluxControllers", {}, "Flux is not uninstalled"],
])("a removed %s with %j: %s", (type, old, fate) => {
  const { deletions } = build([step(type, "a", { op: "delete", old, new: null }), END]).model;
  expect(deletions).toMatchObject([{ fate: expect.stringContaining(fate), losesData: false }]);
});
