/** How the contract with NixOS compares the lab's versions with those of nixpkgs. */
import { driftBetween, releaseOfTemplate } from "../../../dev/lab/contract/nixos/tools";
import { LAB_VERSIONS, UNAVAILABLE_VERSIONS } from "../../../dev/lab/versions";

test("only another major or minor version is a drift", () => {
  const lab = { restic: "0.20.0", flux: "2.1.0", helm: "3.3.2", node: "24.24.0" };
  const nixpkgs = { restic: "0.20.1", flux: "2.10.0", helm: "4.3.2", node: "24.24.0" };
  expect(driftBetween(lab, nixpkgs)).toEqual([
    "flux: the lab has 2.1.0, and nixpkgs 2.10.0",
    "helm: the lab has 3.3.2, and nixpkgs 4.3.2",
  ]);
});

test("a program whose version in nixpkgs is unknown is an error", () => {
  expect(() => driftBetween({ sops: "3.11.0" }, {})).toThrow("there is no sops");
});

test("the template names the release whose versions count", () => {
  expect(releaseOfTemplate()).toMatch(/^\d\d\.(05|11)$/);
});

test("the lab's Pulumi is the next minor version after the unavailable one", () => {
  const minorOf = (version: string): number => Number(version.split(".")[1]);
  expect(minorOf(LAB_VERSIONS.pulumi)).toBe(minorOf(UNAVAILABLE_VERSIONS.pulumi) + 1);
});
