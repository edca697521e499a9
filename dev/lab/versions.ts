/** The versions of the programs that the lab and the tests run. */

/** Those that users get from NixOS, or the nearest that can be had. */
export const LAB_VERSIONS = {
  restic: "0.20.0",
  /** dev/support/prepare.sh installs it, before any TypeScript can run. */
  node: "24.24.0",
  flux: "2.10.3",
  helm: "4.3.3",
  pulumi: "3.274.1",
} as const;

/** The versions of NixOS whose Go modules are unavailable. The lab has the next minor version. */
export const UNAVAILABLE_VERSIONS = { pulumi: "3.273.0" } as const;

/** Those of `npm run test:oldest`. The workflows of `init` have this Node, Helm and Pulumi. */
export const OLDEST_VERSIONS = {
  node: "22.23.3",
  flux: "2.9.0",
  helm: "4.2.4",
  pulumi: "3.259.0",
} as const;

export const isOldestRun = process.env["PULUMI_MICROVM_LAB_OLDEST"] === "1";

/** The versions of this run, and the directory below lab/ of the Go module that has them. */
export const RUN_VERSIONS = isOldestRun
  ? { ...OLDEST_VERSIONS, module: "programs" }
  : { ...LAB_VERSIONS, module: "currentPrograms" };

/** 4.3 for 4.3.3. */
export const minorVersionOf = (version: string): string => version.replace(/\.\d+$/, "");
