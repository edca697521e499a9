import { readdirSync } from "node:fs";
import js from "@eslint/js";
import tseslint from "typescript-eslint";

/**
 * Imports point down only. The program and the provider share only the schema and `contract/`,
 * which imports nothing else. `site/` is pure, except for its loader.
 */
const boundary = (files, forbidden, ignores = []) => ({
  files,
  ignores,
  rules: {
    "no-restricted-imports": [
      "error",
      { patterns: [{ regex: forbidden, message: "CONTRIBUTING.md says what imports what." }] },
    ],
  },
});
/** The program imports Pulumi's SDK through components/sdk/pulumi.ts, which loads only a part. */
const WHOLE_SDK = "^@pulumi/pulumi$";
/** The SDK's messages would reach the engine without `toEngineText`. */
const RAW_MESSAGES = "^@pulumi/pulumi/(log|errors)(/|$)";
const up = (...names) => `^(\\.\\.?/)+(${names.join("|")})(/|$)`;

/** The provider's folders. Each line imports only from itself and from the lines below it. */
const LAYERS = [
  ["main", "plugin", "operations", "stackHosts", "stackObserver"],
  ["protocol", "claims"],
  ["resources"],
  ["lifecycle"],
  ["rollout"],
  ["backup"],
];
/** The same for the folders of clients/. */
const CLIENTS = [
  ["git", "flux", "helm", "k8up", "readiness"],
  ["k0s"],
  ["kube"],
  ["host"],
  ["ssh"],
];
/** The folders of provider/resources that all resources may import. */
const COMMON = ["vm", "member", "move", "shared"];
/** The other folders there that one may import, because it works on the same object. */
const BUILDS_ON = {
  hypervisorReboot: ["nixosSystem"],
  nixosSystem: ["hypervisor"],
  k0sCluster: ["k0sNode"],
  gitSeed: ["flux"],
  seed: ["gitSeed", "retention"],
};
const RESOURCES = readdirSync(`${import.meta.dirname}/provider/resources`).filter(
  (name) => !name.endsWith(".ts"),
);
const TOP = ["cli", "support", "tools", "lab", "bench", "tests", "index"];
const OUTSIDE = [...TOP, "components", "evaluation", "gitops", "site"];
const NOT_IN_PROGRAM = `${up(...TOP, "provider", "library")}|${WHOLE_SDK}`;

/** These forms only pack lines. The tables of tests may use them. */
const PACKED = [
  { selector: "SpreadElement > ArrayExpression", message: "List the elements directly." },
  {
    selector: "[id.type=ArrayPattern] > ArrayExpression.init:not(:has(> SpreadElement))",
    message: "Declare each value in its own statement.",
  },
];
/** Texts in Pulumi's protocol that the engine shows: logs, errors and failures of a check. */
const UNESCAPED = [
  "CallExpression[callee.property.name=/^(setMessage|setReason|setProperty|addReasons)$/]" +
    ":not([arguments.0.callee.name=toEngineText])",
  "CallExpression[callee.property.name=setReasonsList]" +
    ":not([arguments.0.arguments.0.name=toEngineText])",
  "VariableDeclarator[id.name=details]:not([init.callee.name=toEngineText])",
].map((selector) => ({ selector, message: "Pass the text through toEngineText." }));

const above = (lines, name) =>
  lines
    .slice(
      0,
      lines.findIndex((line) => line.includes(name)),
    )
    .flat();

const layer = (folder, line, more = []) =>
  boundary([`provider/${folder}/**/*.ts`], up(...OUTSIDE, ...above(LAYERS, line), ...more));
const client = (name) =>
  boundary([`clients/${name}/**/*.ts`], up(...OUTSIDE, "provider", ...above(CLIENTS, name)));

function resource(name) {
  const allowed = [name, ...(name === "shared" ? [] : COMMON), ...(BUILDS_ON[name] ?? [])];
  const others = RESOURCES.filter((other) => !allowed.includes(other));
  return layer(`resources/${name}`, "resources", others);
}

export default tseslint.config(
  { ignores: ["bin/", "node_modules/", ".site/", "templates/"] },
  js.configs.recommended,
  ...tseslint.configs.strictTypeChecked,
  {
    languageOptions: {
      parserOptions: { project: "tests/tsconfig.json", tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      "max-len": ["error", { code: 100, ignoreUrls: true }],
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
      "@typescript-eslint/no-unnecessary-type-parameters": "off",
      // The slowest rule. The code declares no enums.
      "@typescript-eslint/no-unsafe-enum-assignment": "off",
      "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
      "@typescript-eslint/consistent-type-assertions": ["error", { assertionStyle: "never" }],
      "@typescript-eslint/no-require-imports": ["error", { allowAsImport: true }],
    },
  },
  boundary(["index.ts"], "^[.]"),
  boundary(["library.ts"], "^(?!\\./(base/compileCache|components)$)"),
  boundary(["components/**/*.ts"], `${NOT_IN_PROGRAM}|${RAW_MESSAGES}`),
  boundary(["components/sdk/{messages,diagnostics}.ts"], NOT_IN_PROGRAM),
  boundary(["provider/**/*.ts"], up(...OUTSIDE)),
  ...LAYERS.slice(1)
    .flat()
    .map((folder) => layer(folder, folder)),
  ...RESOURCES.map(resource),
  ...CLIENTS.flat().map(client),
  ...[
    ["evaluation", "gitops"],
    ["gitops", "evaluation"],
  ].map(([one, other]) =>
    boundary([`${one}/**/*.ts`], `${up(...TOP, "components", "provider", other)}|^@pulumi/`),
  ),
  boundary(["support/**/*.ts"], up("tools", "lab", "bench", "tests")),
  boundary(["tools/**/*.ts"], up("lab", "bench", "tests")),
  boundary(["lab/**/*.ts"], "^(\\.\\./)+tools/"),
  boundary(["base/**/*.ts"], up(...OUTSIDE, "provider", "clients")),
  boundary(
    ["{cli,operations}/**/*.ts"],
    `${up("support", "lab", "bench", "tests", "index")}|${WHOLE_SDK}`,
  ),
  boundary(
    ["contract/**/*.ts"],
    `^(?!\\.|zod$)|${up("site", "components", "provider", "cli", "support", "lab")}`,
  ),
  boundary(["contract/ip.ts"], "^(?!ipaddr\\.js$)"),
  boundary(["contract/guestKey.ts"], "^(?!(node:crypto|\\./age)$)"),
  boundary(
    ["site/**/*.ts"],
    `${up("components", "provider", "cli", "lab")}|^@pulumi/|^node:(fs|net|child_process)`,
    ["site/load.ts", "site/module/process.ts", "site/stack.ts"],
  ),
  { ignores: ["tests/**"], rules: { "no-restricted-syntax": ["error", ...PACKED] } },
  {
    files: ["provider/protocol/**/*.ts"],
    rules: { "no-restricted-syntax": ["error", ...PACKED, ...UNESCAPED] },
  },
  // The engine shows the output of the program and of the provider as messages.
  {
    files: ["{components,provider,evaluation,gitops,site,clients}/**/*.ts"],
    rules: { "no-console": "error" },
  },
  { files: ["**/wire.ts"], rules: { "@typescript-eslint/consistent-type-assertions": "off" } },
  // This rule does not terminate on recursive union types (a bug of typescript-eslint 8.73).
  {
    files: ["**/*.ts"],
    rules: { "@typescript-eslint/no-unsafe-class-instance-assignment": "off" },
  },
  // The slowest typed rules, and they find little in tests.
  {
    files: ["tests/**/*.ts"],
    rules: {
      "@typescript-eslint/no-deprecated": "off",
      "@typescript-eslint/no-misused-promises": "off",
      "@typescript-eslint/no-unsafe-argument": "off",
      "@typescript-eslint/no-unsafe-assignment": "off",
    },
  },
  // Each example is a project of its own. tests/grpc/examples.test.ts checks its types.
  { files: ["examples/**/*.ts"], ...tseslint.configs.disableTypeChecked },
  {
    files: ["**/*.mjs", "**/*.cjs"],
    ...tseslint.configs.disableTypeChecked,
    languageOptions: {
      ...tseslint.configs.disableTypeChecked.languageOptions,
      globals: { module: "writable", process: "readonly" },
    },
  },
  // Jest loads its runtime with `require`.
  {
    files: ["tests/*.cjs"],
    languageOptions: { sourceType: "commonjs" },
    rules: { "@typescript-eslint/no-require-imports": "off" },
  },
);
