/** The programs of a cluster in the lab: which ones, in which version, and where from. */
import { join } from "node:path";
import { labSource } from "../paths";
import { RUN_VERSIONS, minorVersionOf } from "../versions";

/** Programs that come together, from one release or one Go module. */
export interface Source {
  name: string;
  version: string;
  programs: readonly string[];
  /** Prints the version of a program on PATH. */
  versionOf: (program: string) => readonly string[];
  /** What that must look like. Without it, the programs never come from PATH. */
  accepted?: RegExp;
  /** Go packages, in the order of `programs`, and the variables that hold the version. */
  packages: readonly string[];
  linked: Readonly<Record<string, string>>;
  /** Build tags. With them the programs are built with C. */
  tags?: readonly string[];
  /** The directory below lab/ with its go.mod. Default: `programs`, which has Kubernetes. */
  module?: string;
  /** Files that the programs or their users require: place in the result -> where they are. */
  assets?: Readonly<Record<string, { module: string; directory: string }>>;
  /** Of processor time. */
  minutes: number;
  release?: Release;
  /** Name and version of the package on conda-forge. */
  condaPackage?: string;
  /** The package of Debian that has the programs. */
  debianPackage?: string;
}

/** An official release with published checksums. */
export type Release =
  | { kind: "files"; url: (program: string) => string; sumUrl: (program: string) => string }
  | {
      kind: "archive";
      url: string;
      sumsUrl: string;
      /** The directory in the archive, or empty for none. Default: the archive's name. */
      root?: string;
    };

/** Matches a text that begins with `start` and a version with the same minor number. */
export const sameMinor = (start: string, version: string): RegExp =>
  new RegExp(`^${start}${minorVersionOf(version).replace(".", "\\.")}\\.`);

const KUBERNETES = "1.36.3";
const ETCD = "3.6.14";
const KWOK = "0.8.0";
const HELM = RUN_VERSIONS.helm;

const kubernetesUrl = (program: string): string =>
  `https://dl.k8s.io/v${KUBERNETES}/bin/linux/amd64/${program}`;
const etcdRelease = `https://github.com/etcd-io/etcd/releases/download/v${ETCD}`;
const helmArchive = `https://get.helm.sh/helm-v${HELM}-linux-amd64.tar.gz`;
const kubernetesVersion = "k8s.io/component-base/version";

const CONTROL_PLANE = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];

const kubernetesVersionCommand = (program: string): string[] =>
  program.endsWith("kubectl") ? [program, "version", "--client"] : [program, "--version"];

export const KUBERNETES_SOURCE: Source = {
  name: "kubernetes",
  version: KUBERNETES,
  programs: [...CONTROL_PLANE, "kubectl"],
  versionOf: kubernetesVersionCommand,
  accepted: /^(Kubernetes|Client Version:) v1\.36\.\d+$/m,
  packages: [...CONTROL_PLANE, "kubectl"].map((program) => `k8s.io/kubernetes/cmd/${program}`),
  // Clients cannot parse the version that is in the module.
  linked: {
    [`${kubernetesVersion}.gitVersion`]: `v${KUBERNETES}`,
    [`${kubernetesVersion}.gitMajor`]: "1",
    [`${kubernetesVersion}.gitMinor`]: "36",
  },
  minutes: 10,
  release: {
    kind: "files",
    url: kubernetesUrl,
    sumUrl: (program) => `${kubernetesUrl(program)}.sha256`,
  },
};

export const SOURCES: readonly Source[] = [
  {
    name: "etcd",
    version: ETCD,
    programs: ["etcd"],
    versionOf: (program) => [program, "--version"],
    accepted: /^etcd Version: 3\.6\./,
    packages: ["go.etcd.io/etcd/server/v3"],
    linked: {},
    minutes: 3,
    release: {
      kind: "archive",
      url: `${etcdRelease}/etcd-v${ETCD}-linux-amd64.tar.gz`,
      sumsUrl: `${etcdRelease}/SHA256SUMS`,
    },
  },
  KUBERNETES_SOURCE,
  {
    name: "kwok",
    version: KWOK,
    programs: ["kwok"],
    versionOf: (program) => [program, "--version"],
    accepted: /^kwok version v0\.8\./,
    packages: ["sigs.k8s.io/kwok/cmd/kwok"],
    linked: {},
    // A first start does not build Kubernetes, so it has only the libraries of this module.
    module: RUN_VERSIONS.module,
    // Its releases have no checksums. Go checks the module.
    minutes: 3,
  },
  {
    name: "helm",
    version: HELM,
    programs: ["helm"],
    versionOf: (program) => [program, "version", "--short"],
    accepted: sameMinor("v", HELM),
    packages: ["helm.sh/helm/v4/cmd/helm"],
    linked: { "helm.sh/helm/v4/internal/version.version": `v${HELM}` },
    module: RUN_VERSIONS.module,
    minutes: 3,
    release: {
      kind: "archive",
      url: helmArchive,
      sumsUrl: `${helmArchive}.sha256sum`,
      root: "linux-amd64",
    },
    condaPackage: `kubernetes-helm=${minorVersionOf(HELM)}`,
  },
];

/** The newest Kubernetes of conda-forge. */
export const OLDER_KUBERNETES = "1.34.3";

const fromConda = (name: string, programs: readonly string[]): Source => ({
  name,
  version: OLDER_KUBERNETES,
  programs,
  versionOf: kubernetesVersionCommand,
  accepted: /^(Kubernetes|Client Version:) v1\.34\./m,
  packages: [],
  linked: {},
  minutes: 0,
  condaPackage: `${name}=${OLDER_KUBERNETES}`,
});

/** Packages that install in seconds, in place of the two sources that take longest to build. */
const OLDER_SOURCES: readonly Source[] = [
  {
    name: "etcd",
    version: "3.5",
    programs: ["etcd"],
    versionOf: (program) => [program, "--version"],
    packages: [],
    linked: {},
    minutes: 0,
    debianPackage: "etcd-server",
  },
  fromConda("kubernetes-server", CONTROL_PLANE),
  fromConda("kubernetes-client", ["kubectl"]),
  ...SOURCES.filter(({ name }) => name !== "etcd" && name !== "kubernetes"),
];

/** Tests have the required versions. Only `npm run lab` may take the older ones. */
export type Edition = "required" | "older";

export const EDITIONS: Readonly<Record<Edition, readonly Source[]>> = {
  required: SOURCES,
  older: OLDER_SOURCES,
};

/** Only real pods need it. */
export const KUBELETS: Readonly<Record<Edition, Source>> = {
  required: {
    ...KUBERNETES_SOURCE,
    name: "kubelet",
    programs: ["kubelet"],
    packages: ["k8s.io/kubernetes/cmd/kubelet"],
    minutes: 1,
  },
  older: fromConda("kubernetes-node", ["kubelet"]),
};

export const moduleDirectory = (source: Source): string =>
  join(labSource, source.module ?? "programs");
