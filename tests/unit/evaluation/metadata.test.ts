/** Which outputs of `nix flake metadata --json` identify the inputs of a flake. */
import { lockedFlakeInputs } from "../../../src/evaluation/metadata";

function inputs(nixpkgs: object, path = "/srv/.site") {
  const nodes = {
    root: { inputs: { nixpkgs: "nixpkgs", site: "site_2" } },
    nixpkgs: { locked: { type: "github", ...nixpkgs } },
    site_2: { locked: { type: "path", path } },
  };
  return lockedFlakeInputs({ url: "", locked: { type: "git" }, locks: { root: "root", nodes } });
}

test("the inputs do not depend on the directory of the site", () => {
  expect(inputs({ narHash: "a" }, "/elsewhere")).toEqual(inputs({ narHash: "a" }));
});

test("an input needs a hash, or a revision as in the locks of Determinate Nix", () => {
  expect(inputs({ rev: "a" })).not.toEqual(inputs({ rev: "b" }));
  expect(() => inputs({})).toThrow("nixpkgs has no hash");
});
