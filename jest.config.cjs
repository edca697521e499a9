/**
 * Unit and gRPC tests require only Node, and those of inventories Python, for Ansible.
 * tests/kube runs an API server of the lab's cache.
 * tests/nix requires `nix`, and tests/ssh the sshd of the lab's Debian root.
 * tests/lab requires the lab, which installs Nix (dev/lab/run).
 */
const { env } = process;
const newest = env.PULUMI_MICROVM_LAB_NEWEST ?? "<rootDir>";

const transform = {
  "^.+\\.ts$": [
    "@swc/jest",
    { jsc: { target: "es2022", parser: { syntax: "typescript" } }, module: { type: "commonjs" } },
  ],
};
/** TypeScript requires the ending of the compiled file in `import()`. */
const withoutEnding = {
  "^((?:\\.\\.?/)+(?:commands|backups|recovery|pvcs|temporaryClusters|stack)/[\\w/]+)\\.js$": "$1",
  "^(\\.\\.?/(?:completion|pluginVersion|secrets|tree))\\.js$": "$1",
};
/**
 * In Jest's sandbox, each use of a global name passes through a proxy. Modules get these as
 * arguments instead. Tests must not replace them, so Date and the timers are not among them.
 */
const sandboxInjectedGlobals = [
  "Array",
  "Boolean",
  "Error",
  "JSON",
  "Map",
  "Math",
  "Number",
  "Object",
  "Promise",
  "Reflect",
  "RegExp",
  "Set",
  "String",
  "Symbol",
];
const project = (name, more = {}) => ({
  displayName: name,
  testMatch: [`<rootDir>/tests/${name}/**/*.test.ts`],
  transform,
  sandboxInjectedGlobals,
  moduleNameMapper: withoutEnding,
  setupFilesAfterEnv: ["<rootDir>/tests/setup.ts"],
  testEnvironment: env.SOAK_RECORD
    ? "<rootDir>/tests/soak/environment.mjs"
    : "<rootDir>/tests/environment.mjs",
  modulePathIgnorePatterns: ["<rootDir>/bin"],
  ...more,
});
/**
 * The other projects have the oldest supported version of Pulumi's SDK. The project `sdk` repeats
 * the tests that depend on its behavior with the newest version.
 */
const newestSdk = {
  testMatch: [
    "<rootDir>/tests/unit/components/{cluster,project,sdkDiagnostics}.test.ts",
    "<rootDir>/tests/grpc/{failingProgram,loading}.test.ts",
  ],
  moduleNameMapper: {
    "^@pulumi/pulumi(/.*)?$": `${newest}/node_modules/pulumi-newest$1`,
    // The SDK accepts only messages of its own copy.
    "^(google-protobuf.*)$": `${newest}/node_modules/$1`,
  },
};
/** For projects with many short files. */
const sharesCode = { runtime: "<rootDir>/tests/runtime.cjs", sandboxInjectedGlobals: [] };
module.exports = {
  testSequencer: "<rootDir>/tests/sequencer.mjs",
  // A soak run records what passes: dev/lab/suites/soakRecord.ts.
  ...(env.SOAK_RECORD && { reporters: ["default", "<rootDir>/tests/soak/reporter.mjs"] }),
  // The default of 5 s is too short on a busy machine.
  testTimeout: 180_000,
  projects: [
    project("unit", sharesCode),
    project("scripts", sharesCode),
    project("grpc"),
    project("sdk", newestSdk),
    project("kube"),
    project("nix"),
    project("ssh"),
    project("lab", { setupFilesAfterEnv: ["<rootDir>/tests/lab/setup.ts"] }),
    project("realK0s", { setupFilesAfterEnv: ["<rootDir>/tests/lab/setup.ts"] }),
    project("vms", { setupFilesAfterEnv: ["<rootDir>/tests/lab/setup.ts"] }),
  ],
};
