import js from "@eslint/js";
import tseslint from "typescript-eslint";
import { layers } from "./dev/tools/layers.mjs";

/**
 * Forbids imports by their text. dev/tools/layers.mjs has the rule for those within the product.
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

/** The files of a layer, in the core and in each feature. */
const inLayers = (...names) =>
  names.flatMap((name) => [`src/${name}/**/*.ts`, `src/*/${name}/**/*.ts`]);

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

/** These commands change a site, so only commands/ending may report a success. */
const WITH_ENDING = [
  "src/commands/{deploy,machines}/**",
  "src/{backups,recovery,pvcs}/commands/**",
];
const GREEN = { selector: "Literal[value=green]", message: "End the command with endCommand." };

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
  {
    files: ["{src,components}/**/*.ts"],
    plugins: { own: { rules: { layers } } },
    rules: { "own/layers": "error" },
  },
  boundary(["index.ts"], "^[.]"),
  boundary(["library.ts"], "^(?!\\./(src/base/compileCache|components)$)"),
  boundary(["components/**/*.ts", ...inLayers("components")], `${WHOLE_SDK}|${RAW_MESSAGES}`),
  boundary(["components/sdk/{messages,diagnostics}.ts"], WHOLE_SDK),
  boundary(inLayers("cli", "commands"), WHOLE_SDK, ["src/provider/**"]),
  boundary(inLayers("evaluation", "gitops", "observation"), "^@pulumi/"),
  boundary(["dev/support/**/*.ts"], "^(\\.\\./)+(tools|lab|bench|tests)/"),
  boundary(["dev/tools/**/*.ts"], "^(\\.\\./)+(lab|bench|tests)/"),
  boundary(["dev/lab/**/*.ts"], "^(\\.\\./)+tools/"),
  boundary(inLayers("contract"), "^(?!\\.|zod$)"),
  boundary(["src/contract/ip.ts"], "^(?!ipaddr\\.js$)"),
  boundary(["src/contract/guestKey.ts"], "^(?!(node:crypto|\\./age)$)"),
  // The site file is pure, except for its loader.
  boundary(inLayers("site"), "^@pulumi/|^node:(fs|net|child_process)", [
    "src/site/{load,stack,module/process}.ts",
  ]),
  { ignores: ["tests/**"], rules: { "no-restricted-syntax": ["error", ...PACKED] } },
  { files: WITH_ENDING, rules: { "no-restricted-syntax": ["error", ...PACKED, GREEN] } },
  {
    files: ["src/provider/protocol/**/*.ts"],
    rules: { "no-restricted-syntax": ["error", ...PACKED, ...UNESCAPED] },
  },
  // The engine shows the output of the program and of the provider as messages.
  {
    files: ["{src,components}/**/*.ts"],
    ignores: ["src/{cli,commands,base}/**", "src/*/commands/**"],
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
