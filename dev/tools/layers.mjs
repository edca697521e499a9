/**
 * The rule of ESLint that says what imports what. A layer has its folder in src/, and one of the
 * same name in each feature: src/clients/ and src/backups/clients/ are both of the layer `clients`.
 * The core reaches such a folder of a feature through its index.ts.
 */
import { dirname, join, relative } from "node:path";

const ROOT = join(import.meta.dirname, "..", "..");
const LOW = ["clients", "base", "contract"];
const READERS = ["evaluation", "gitops", "site", ...LOW];

/** The other layers that each layer may import. */
const MAY_IMPORT = {
  cli: ["commands", ...READERS],
  commands: ["components", "provider", "observation", ...READERS],
  components: READERS,
  provider: ["observation", ...LOW],
  // It is bundled for the workers, which have neither SSH nor Pulumi.
  agent: LOW,
  observation: LOW,
  evaluation: ["site", ...LOW],
  gitops: ["site", ...LOW],
  site: LOW,
  clients: ["base", "contract"],
  base: ["contract"],
  contract: [],
};

/** The files of features that the core imports by their own names. */
const BESIDE_ENTRY = [
  // The entry would give these schemas to the program, and the settings of `init` to each `status`.
  /^\w+\/contract\/resources\//,
  /^backups\/commands\/setup\/forInit$/,
  // The entry would close an import circle.
  /^(backups\/commands\/bucket|pvcs\/commands\/releasedVolumes)$/,
  /^temporaryClusters\/site\/(schema|traits|otherSites)$/,
];

/** In the core, such a folder imports only those after it. All other folders come before them. */
const ORDER = {
  commands: "deploy erase machines forge lock ending plan status stack pulumi terminal".split(" "),
  provider: ["protocol", "commands", "resources", "lifecycle", "rollout"],
  clients: ["k0s", "kube", "host", "ssh"],
};

/** A command that needs more of a resource gets it through provider/commands/. */
const PROVIDER_FOR_COMMANDS = /^(commands\/.*|lifecycle\/(pool|resource))$/;

/** The folders of provider/resources that all resources may import. */
const COMMON = ["vm", "member", "move", "shared"];
/** The other folders there that one may import, because it works on the same object. */
const BUILDS_ON = {
  hypervisorReboot: ["nixosSystem"],
  nixosSystem: ["hypervisor"],
  k0sCluster: ["k0sNode"],
  gitSeed: ["flux"],
  seed: ["gitSeed"],
};

/** `layer` is undefined outside the product. `below`: the rest of the path, in parts. */
function locate(file) {
  const parts = relative(ROOT, file)
    .replace(/\.[jt]s$/, "")
    .split("/");
  if (parts[0] !== "src" && parts[0] !== "components") return { below: parts };
  if (parts[0] === "src") parts.shift();
  const feature = parts[0] in MAY_IMPORT ? undefined : parts.shift();
  // The pure rules of a feature work on the types of its clients, and share their entry.
  if (parts[0] === "rules") parts.unshift("clients");
  return { feature, layer: parts.shift(), below: parts };
}

function isAllowedInCore(from, to) {
  if (from.layer !== to.layer) {
    return to.layer !== "provider" || PROVIDER_FOR_COMMANDS.test(to.below.join("/"));
  }
  const [folder, resource] = from.below;
  const [otherFolder, other] = to.below;
  if (folder === "resources" && otherFolder === folder && from.below[2] && to.below[2]) {
    const common = resource === "shared" ? [] : COMMON;
    return [resource, ...common, ...(BUILDS_ON[resource] ?? [])].includes(other);
  }
  const order = ORDER[from.layer] ?? [];
  return to.below.length === 1 || order.indexOf(folder) <= order.indexOf(otherFolder);
}

function isAllowed(from, to) {
  if (from.layer !== to.layer && !MAY_IMPORT[from.layer]?.includes(to.layer)) return false;
  return from.feature !== undefined || to.feature !== undefined || isAllowedInCore(from, to);
}

function bypassesEntry(from, { feature, layer, below }) {
  if (from.feature !== undefined || feature === undefined) return false;
  const isEntry = ["", "index"].includes(below.join("/"));
  return !isEntry && !BESIDE_ENTRY.some((one) => one.test([feature, layer, ...below].join("/")));
}

export const layers = {
  create(context) {
    const from = locate(context.filename);
    const check = ({ source }) => {
      if (!String(source?.value).startsWith(".")) return;
      const to = locate(join(dirname(context.filename), source.value));
      if (!isAllowed(from, to)) {
        context.report({ node: source, message: "CONTRIBUTING.md says what imports what." });
      } else if (bypassesEntry(from, to)) {
        const message = `Import this through src/${to.feature}/${to.layer}/index.ts.`;
        context.report({ node: source, message });
      }
    };
    return {
      ImportDeclaration: check,
      ExportNamedDeclaration: check,
      ExportAllDeclaration: check,
      ImportExpression: check,
      TSImportType: check,
    };
  },
};
