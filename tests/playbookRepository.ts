/**
 * A repository as the playbooks bootstrap it. The platform is a submodule with a relative URL, and
 * has a submodule with an absolute one. Flux applies its own GitRepository and root Kustomization.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { stringify } from "yaml";

export const CLUSTER = "kubernetes/prod";
export const PLATFORM = "external/platform/kubernetes";
export const ACCOUNT = { username: "operator", password: "password-of-the-playbooks" };
export const HOOK_TOKEN = "token-of-the-webhook";
export const MAIL_PASSWORD = "password-of-the-mail-server";

/** The key `gitops`, as docs/import.md has it. */
export const playbookSite = (tree: string, gitea: object) => ({
  tree,
  path: `${CLUSTER}/flux`,
  repository: "operator/ops",
  flux: {
    manifests: `${PLATFORM}/bootstrap/flux`,
    bootstrap: [
      `${CLUSTER}/bootstrap/age-key.sops.yaml`,
      `${CLUSTER}/bootstrap/gitea/login.sops.yaml`,
      `${CLUSTER}/flux/vars/cluster-settings.yaml`,
      `${CLUSTER}/flux/vars/hidden.sops.yaml`,
      `${CLUSTER}/flux/config`,
    ],
  },
  seeds: {
    cilium: { skip: true },
    openebs: { helmRelease: "openebs/openebs" },
    gitea: { ...gitea, namespace: "git" },
  },
});

const object = (apiVersion: string, kind: string, path: string, content: object): object => {
  const [name, namespace] = path.split("/").reverse();
  return { apiVersion, kind, metadata: { name, namespace }, ...content };
};
const secret = (path: string, stringData: object) => object("v1", "Secret", path, { stringData });
const configMap = (path: string, data: object) => object("v1", "ConfigMap", path, { data });
const SOURCE = { kind: "GitRepository", name: "ops" };
const kustomization = (name: string, path: string, more: object = {}): object =>
  object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", `flux-system/${name}`, {
    spec: {
      ...{ interval: "30m", retryInterval: "5s", path, prune: true, sourceRef: SOURCE },
      decryption: { provider: "sops", secretRef: { name: "cluster-key" } },
      postBuild: {
        substituteFrom: [
          { kind: "ConfigMap", name: "cluster-settings" },
          { kind: "Secret", name: "hidden-settings" },
        ],
      },
      ...more,
    },
  });

/** The lab has no notification-controller, and so lacks this kind. */
const RECEIVERS = object(
  "apiextensions.k8s.io/v1",
  "CustomResourceDefinition",
  "receivers.notification.toolkit.fluxcd.io",
  {
    spec: {
      group: "notification.toolkit.fluxcd.io",
      names: { kind: "Receiver", plural: "receivers" },
      scope: "Namespaced",
      versions: [
        {
          ...{ name: "v1", served: true, storage: true },
          schema: {
            openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
          },
        },
      ],
    },
  },
);

const platformFiles = (gitea: string): Record<string, object> => ({
  "bootstrap/flux/receivers.yaml": RECEIVERS,
  "bootstrap/flux/kustomization.yaml": {
    resources: ["gotk-components.yaml", "receivers.yaml"],
    patches: [
      {
        target: { kind: "Deployment" },
        patch: stringify([{ op: "add", path: "/metadata/labels/patched", value: "by-the-tree" }]),
      },
    ],
  },
  "config/kustomization.yaml": { resources: ["source.yaml", "root.yaml"] },
  "config/source.yaml": object("source.toolkit.fluxcd.io/v1", "GitRepository", "flux-system/ops", {
    spec: {
      ...{ interval: "30m", url: `${gitea}/operator/ops.git`, ref: { branch: "main" } },
      recurseSubmodules: true,
      ignore: `/*\n!/kubernetes\n!/${PLATFORM}\n/${CLUSTER}/apps/draft.yaml\n`,
    },
  }),
  "config/root.yaml": kustomization("cluster", "./somewhere"),
  "base/kustomization.yaml": { resources: ["openebs.yaml", "receiver.yaml", "../library"] },
  "base/receiver.yaml": object("notification.toolkit.fluxcd.io/v1", "Receiver", "git/gitea", {
    spec: {
      ...{ type: "github", events: ["push"], secretRef: { name: "hook" } },
      resources: [{ ...SOURCE, namespace: "flux-system" }],
    },
  }),
});

const CLUSTER_FILES: Record<string, object> = {
  "bootstrap/age-key.sops.yaml": secret("flux-system/cluster-key", { "age.agekey": "THE_KEY" }),
  "bootstrap/gitea/login.sops.yaml": secret("git/login", ACCOUNT),
  "flux/kustomization.yaml": { resources: ["config", "vars", "apps.yaml", "base.yaml"] },
  "flux/config/kustomization.yaml": {
    resources: [`../../../../${PLATFORM}/config`],
    patches: [
      {
        target: { kind: "Kustomization" },
        patch: stringify([{ op: "add", path: "/spec/path", value: "./kubernetes/${name}/flux" }]),
      },
    ],
  },
  "flux/vars/kustomization.yaml": { resources: ["cluster-settings.yaml", "hidden.sops.yaml"] },
  "flux/vars/cluster-settings.yaml": configMap("flux-system/cluster-settings", {
    name: "prod",
    domain: "example.org",
  }),
  "flux/vars/hidden.sops.yaml": secret("flux-system/hidden-settings", { mail: MAIL_PASSWORD }),
  "flux/apps.yaml": kustomization("apps", "./kubernetes/${name}/apps"),
  "flux/base.yaml": kustomization("base", `./${PLATFORM}/base`),
  "apps/mail.yaml": secret("default/mail", { password: "${mail}" }),
  "apps/hook.sops.yaml": secret("git/hook", { token: HOOK_TOKEN }),
  // Only spec.ignore keeps it from failing.
  "apps/draft.yaml": configMap("default/draft", { value: "${undefined" }),
};

/** $1: the lab's tree. $2: the URL of Gitea. Only the operator's key opens bootstrap/. */
const COMMANDS = `set -eu
git() { command git -c user.name=A -c user.email=a@example.org -c protocol.file.allow=always "$@"; }
commit() { git add --all && git commit --quiet --message "$1"; }
for name in library platform site; do git init --quiet --initial-branch=main $name; done
(cd library && commit Library)
cd platform
cp "$1"/clusters/lab/flux-system/gotk-components.yaml kubernetes/bootstrap/flux/
cp -r "$1"/charts/openebs kubernetes/chart
sed 's|chart: [.].*|chart: ./${PLATFORM}/chart|; s/ name: flux-system/ name: ops/' \\
  "$1"/infrastructure/openebs.yaml >kubernetes/base/openebs.yaml
git submodule --quiet add ../library kubernetes/library
git config --file .gitmodules submodule.kubernetes/library.url "$2/shared/library.git"
commit Platform
cd ../site
git submodule --quiet add ../platform external/platform
git -C external/platform config submodule.kubernetes/library.url "$PWD/../library"
git submodule --quiet update --init --recursive
age-keygen -o ../operator.agekey && age-keygen -o ../cluster.agekey
encrypt() {
  key=$(age-keygen -y "../$1.agekey") && shift
  for file; do sops encrypt --age "$key$also" --encrypted-regex '^stringData$' -i "$file"; done
}
sed -i "s/THE_KEY/$(tail -n 1 ../cluster.agekey)/" ${CLUSTER}/bootstrap/age-key.sops.yaml
also=
encrypt operator ${CLUSTER}/bootstrap/*.sops.yaml ${CLUSTER}/bootstrap/gitea/*.sops.yaml
encrypt cluster ${CLUSTER}/apps/*.sops.yaml
also=,$(age-keygen -y ../operator.agekey)
encrypt cluster ${CLUSTER}/flux/vars/*.sops.yaml
commit Site`;

/**
 * Writes the repositories `site`, `platform` and `library`, and `operator.agekey`, into a
 * directory. `run` runs a command that has Git, age and sops.
 */
export async function writePlaybookRepository(
  directory: string,
  { labTree, port, inventory = "" }: { labTree: string; port: number; inventory?: string },
  run: (...words: string[]) => Promise<unknown>,
): Promise<void> {
  const gitea = `http://gitea-http.git.svc.cluster.local${port === 80 ? "" : `:${port}`}`;
  const write = (below: string, files: Record<string, object | string>): void => {
    for (const [name, content] of Object.entries(files)) {
      const path = join(directory, below, name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, typeof content === "string" ? content : stringify(content));
    }
  };
  write("library", {
    "kustomization.yaml": { resources: ["web.yaml"] },
    "web.yaml": configMap("default/web", { host: "www.${domain}" }),
  });
  write("platform/kubernetes", platformFiles(gitea));
  write(`site/${CLUSTER}`, CLUSTER_FILES);
  write("site", { "ansible/inventory.yaml": inventory, "flake.nix": "{ outputs = _: { }; }\n" });
  await run("bash", "-c", `cd "$0"\n${COMMANDS}`, directory, labTree, gitea);
}
