/** The versions of the programs that users get from NixOS, as the lab and the tests run them. */
export const LAB_VERSIONS = {
  restic: "0.20.0",
  /** dev/support/prepare.sh installs it, before any TypeScript can run. */
  node: "22.23.3",
  flux: "2.9.0",
  helm: "4.2.4",
  pulumi: "3.259.0",
} as const;
