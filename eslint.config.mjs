import { readdirSync } from "node:fs";
import { dirname, relative } from "node:path";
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

/**
 * Each folder of operations/, from top to bottom. It imports only from the folders after it, so no
 * folders form a circle.
 */
const OPERATIONS = [
  "recover",
  "recover/cluster",
  "copies",
  "setup",
  "setup/upgrade",
  "setup/backups",
  "setup/backups/k8up",
  "setup/doctor",
  "setup/workflows",
  "setup/init/import",
  "setup/init/gitops",
  "setup/init",
  "setup/init/inventory",
  "deploy",
  "backups",
  "backups/cluster",
  "backups/claims/move",
  "backups/claims/rescue",
  "backups/claims",
  "backups/volumes",
  "erase",
  "machines",
  "images",
  "forge",
  "lock",
  "ending",
  "plan/progress",
  "plan/report",
  "plan",
  "status",
  "status/findings",
  "stack/typeCheck",
  "stack",
  "stack/hostLoss",
  "pulumi",
  "terminal",
];
/**
 * All modules of provider/ that operations/ may import. A command that needs more of a resource
 * gets it through provider/commands/, so that the resource's users are found in one place.
 */
const PROVIDER_FOR_OPERATIONS = [
  "commands/drain",
  "commands/erase",
  "commands/hostChecks",
  "commands/read",
  "commands/recover",
  "commands/restart",
  "commands/restore",
  "backup/backups",
  "backup/claims",
  "lifecycle/pool",
  "lifecycle/resource",
];
/** The provider's folders. Each line imports only from itself and from the lines below it. */
const LAYERS = [
  ["main", "plugin"],
  ["protocol"],
  ["commands"],
  ["resources"],
  ["lifecycle"],
  ["rollout"],
  ["backup"],
];
/** The same for the folders of clients/. */
const CLIENTS = [
  ["git", "flux", "helm", "backups", "owed", "readiness"],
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
const TOP = ["cli", "operations", "support", "tools", "lab", "bench", "tests", "index"];
const OUTSIDE = [...TOP, "components", "evaluation", "gitops", "site"];
/** The folders that connect to the machines of a site. */
const CONNECTED = ["provider", "observation"];
const NOT_IN_PROGRAM = `${up(...TOP, ...CONNECTED, "library")}|${WHOLE_SDK}`;
const INSIDE_PROVIDER = `^(\\.\\./)+provider/(?!(${PROVIDER_FOR_OPERATIONS.join("|")})(\\.js)?$)`;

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
  boundary([`clients/${name}/**/*.ts`], up(...OUTSIDE, ...CONNECTED, ...above(CLIENTS, name)));

function resource(name) {
  const allowed = [name, ...(name === "shared" ? [] : COMMON), ...(BUILDS_ON[name] ?? [])];
  const others = RESOURCES.filter((other) => !allowed.includes(other));
  return layer(`resources/${name}`, "resources", others);
}

/** A boundary that also holds for `import()`, as a call and as a type. */
function strictBoundary(files, forbidden, more = []) {
  const source = `[source.value=/${forbidden.replaceAll("/", "\\x2f")}/]`;
  const selector = `:matches(ImportExpression, TSImportType)${source}`;
  const lazy = { selector, message: "CONTRIBUTING.md says what imports what." };
  const { rules } = boundary(files, forbidden);
  return {
    files,
    rules: { ...rules, "no-restricted-syntax": ["error", ...PACKED, lazy, ...more] },
  };
}

/** The commands of these folders change a site, so only operations/ending may report a success. */
const WITH_ENDING = /^(recover|deploy|backups|machines|setup\/backups)\b/;
const GREEN = { selector: "Literal[value=green]", message: "End the command with endCommand." };

/** The rules for one folder of operations/. */
function operation(folder) {
  const place = OPERATIONS.indexOf(folder);
  if (place === -1) throw new Error(`add operations/${folder} to OPERATIONS in eslint.config.mjs`);
  const higher = OPERATIONS.slice(0, place).map((other) => {
    const path = relative(folder, other).replace(/^(?!\.)/, "./");
    return `^${path.replaceAll(".", "\\.")}/[^/]+$`;
  });
  const forbidden = [...higher, up(...TOP), INSIDE_PROVIDER, WHOLE_SDK].join("|");
  const more = WITH_ENDING.test(folder) ? [GREEN] : [];
  return strictBoundary([`operations/${folder}/*.ts`], forbidden, more);
}
const OPERATION_FOLDERS = new Set(
  readdirSync(`${import.meta.dirname}/operations`, { recursive: true })
    .filter((name) => name.endsWith(".ts"))
    .map(dirname),
);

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
  // It is bundled for the workers, which have neither SSH nor Pulumi.
  boundary(
    ["provider/agent/**/*.ts"],
    up(
      ...OUTSIDE,
      "observation",
      ...LAYERS.slice(1)
        .flat()
        .filter((name) => name !== "backup"),
    ),
  ),
  ...RESOURCES.map(resource),
  boundary(["clients/**/*.ts"], up(...OUTSIDE, ...CONNECTED)),
  ...CLIENTS.flat().map(client),
  ...[
    ["evaluation", "gitops"],
    ["gitops", "evaluation"],
  ].map(([one, other]) =>
    boundary([`${one}/**/*.ts`], `${up(...TOP, "components", ...CONNECTED, other)}|^@pulumi/`),
  ),
  boundary(["support/**/*.ts"], up("tools", "lab", "bench", "tests")),
  boundary(["tools/**/*.ts"], up("lab", "bench", "tests")),
  boundary(["lab/**/*.ts"], "^(\\.\\./)+tools/"),
  boundary(["base/**/*.ts"], up(...OUTSIDE, ...CONNECTED, "clients")),
  boundary(
    ["cli/**/*.ts"],
    `${up(...CONNECTED, "support", "tools", "lab", "bench", "tests", "index")}|${WHOLE_SDK}`,
  ),
  boundary(
    ["contract/**/*.ts"],
    "^(?!\\.|zod$)|" +
      up(...TOP.filter((name) => name !== "index"), "site", "components", ...CONNECTED),
  ),
  boundary(["contract/ip.ts"], "^(?!ipaddr\\.js$)"),
  boundary(["contract/guestKey.ts"], "^(?!(node:crypto|\\./age)$)"),
  boundary(
    ["site/**/*.ts"],
    up("components", ...CONNECTED, "operations", "cli", "lab") +
      "|^@pulumi/|^node:(fs|net|child_process)",
    ["site/load.ts", "site/module/process.ts", "site/stack.ts"],
  ),
  { ignores: ["tests/**"], rules: { "no-restricted-syntax": ["error", ...PACKED] } },
  ...[...OPERATION_FOLDERS].map(operation),
  strictBoundary(["observation/**/*.ts"], `${up(...OUTSIDE, "provider")}|^@pulumi/`),
  {
    files: ["provider/protocol/**/*.ts"],
    rules: { "no-restricted-syntax": ["error", ...PACKED, ...UNESCAPED] },
  },
  // The engine shows the output of the program and of the provider as messages.
  {
    files: ["{components,provider,observation,evaluation,gitops,site,clients}/**/*.ts"],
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
