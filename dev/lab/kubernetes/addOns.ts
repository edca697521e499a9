/**
 * Programs that run in pods of the lab's cluster for real: Flux's controllers and Gitea. Only their
 * users wait for them.
 */
import { RUN_VERSIONS } from "../versions";
import type { Source } from "./programs";

/** The version that is downloaded or built. PATH and conda-forge may have an older one. */
const GITEA = "1.26.1";
const giteaUrl = `https://dl.gitea.com/gitea/${GITEA}/gitea-${GITEA}-linux-amd64`;

const CONTROLLERS = ["source-controller", "kustomize-controller", "helm-controller"] as const;

/**
 * Always built, because its releases contain only images. Includes sops, with which operators
 * encrypt secrets for Flux.
 */
export const FLUX: Source = {
  name: "flux",
  version: RUN_VERSIONS.flux,
  programs: [...CONTROLLERS, "sops"],
  versionOf: (program) => [program, "--help"],
  packages: [
    ...CONTROLLERS.map((program) => `github.com/fluxcd/${program}`),
    "github.com/getsops/sops/v3/cmd/sops",
  ],
  linked: {},
  module: RUN_VERSIONS.module,
  assets: Object.fromEntries(
    CONTROLLERS.map((program) => [
      `crds/${program}`,
      { module: `github.com/fluxcd/${program}`, directory: "config/crd/bases" },
    ]),
  ),
  minutes: 6,
};

const fluxFile = (ending: string): string =>
  `https://github.com/fluxcd/flux2/releases/download/v${FLUX.version}/` +
  `flux_${FLUX.version}_${ending}`;

/**
 * For `init --gitops`. It cannot be built: its Go module lacks the manifests that it embeds. PATH
 * and conda-forge may have an older one.
 */
export const FLUX_CLI: Source = {
  name: "flux-cli",
  version: FLUX.version,
  programs: ["flux"],
  versionOf: (program) => [program, "--version"],
  accepted: /^flux version v?2\.(8|9|10)\./,
  packages: [],
  linked: {},
  minutes: 0,
  release: {
    kind: "archive",
    url: fluxFile("linux_amd64.tar.gz"),
    sumsUrl: fluxFile("checksums.txt"),
    root: "",
  },
  condaPackage: `flux>=2.8,<=${FLUX.version}`,
};

const giteaAsset = (directory: string): [string, { module: string; directory: string }] => [
  `assets/${directory}`,
  { module: "code.gitea.io/gitea", directory },
];

/** The release contains the assets. The build has no web pages, only the API and Git. */
export const GITEA_SOURCE: Source = {
  name: "gitea",
  version: GITEA,
  programs: ["gitea"],
  versionOf: (program) => [program, "--version"],
  accepted: /^gitea version 1\.2[56]\./i,
  packages: ["code.gitea.io/gitea"],
  linked: { "main.Version": GITEA },
  module: "kubernetes/gitea",
  tags: ["sqlite", "sqlite_unlock_notify"],
  assets: Object.fromEntries(["options", "templates"].map(giteaAsset)),
  minutes: 12,
  release: { kind: "files", url: () => giteaUrl, sumUrl: () => `${giteaUrl}.sha256` },
  condaPackage: "gitea>=1.25,<1.27",
};

const CILIUM_VERSION = "1.20.5";
const CILIUM_MODULE = "github.com/cilium/cilium";
/** Program -> its package. */
const CILIUM_PROGRAMS = {
  "cilium-agent": "daemon",
  "cilium-operator-generic": "operator",
  "cilium-dbg": "cilium-dbg",
  "cilium-cni": "plugins/cilium-cni",
  "cilium-sysctlfix": "tools/sysctlfix",
  "cilium-health-responder": "cilium-health/responder",
};
const ofCilium = (directory: string): { module: string; directory: string } => ({
  module: CILIUM_MODULE,
  directory,
});

/** For `npm run test:vms`. Its programs run only in QEMU guests, because they load BPF programs. */
export const CILIUM: Source = {
  name: "cilium",
  version: CILIUM_VERSION,
  programs: Object.keys(CILIUM_PROGRAMS),
  versionOf: (program) => [program, "--version"],
  packages: Object.values(CILIUM_PROGRAMS).map((name) => `${CILIUM_MODULE}/${name}`),
  linked: { [`${CILIUM_MODULE}/pkg/version.ciliumVersion`]: CILIUM_VERSION },
  module: "kubernetes/cilium",
  assets: {
    bpf: ofCilium("bpf"),
    chart: ofCilium("install/kubernetes/cilium"),
    "scripts/init-container.sh": ofCilium("images/cilium/init-container.sh"),
    "scripts/install-plugin.sh": ofCilium("plugins/cilium-cni/install-plugin.sh"),
    "scripts/cni-uninstall.sh": ofCilium("plugins/cilium-cni/cni-uninstall.sh"),
  },
  minutes: 20,
};
