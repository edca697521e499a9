/** Records what a release stores for a full site. The site runs in the lab of that release. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { z } from "zod";
import { run } from "../../support/command";
import { ensureChartRepository } from "../standIns/gitops";
import { releaseSource } from "../paths";
import { step } from "../../support/progress";
import { sshCommand, sshTarget } from "../machines/ssh";
import { listingScript, parseListing } from "./machineFiles";
import { SETTINGS, STACK } from "./project";
import type { Project } from "./project";
import type { Recording } from "./recording";
import { makeTree } from "./tree";

export const BACKUP = "backup.tar.gz.age";
export const KEY = "backup-key.txt";
const FLUX_KINDS = ["kustomizations", "helmreleases"];

export async function bringUp(project: Project): Promise<void> {
  await makeTree(project.at("gitops"));
  await ensureChartRepository();
  await project.run(["age-keygen", "-o", KEY]);
  const recipient = (await project.run(["age-keygen", "-y", KEY])).trim();
  const text = readFileSync(join(releaseSource, "site.yaml"), "utf8");
  const site = parseDocument(text.replace("RECIPIENT", recipient));
  project.write("site.yaml", site.toString());
  await project.pulumi("stack", "init");
  await project.pulumi("config", "set", "site", "site.yaml");
  // The lab's stacks have no real secrets.
  await project.pulumi("config", "set", "--secret", "giteaPassword", "lab-password");

  const up = (): Promise<string> => project.pulumi("up", "--yes", "--skip-preview");
  await step("the first preview", () => project.program("preview", "--out", "report"));
  await step("pulumi up", up);
  await project.program("kubeconfig");
  for (const kind of FLUX_KINDS) {
    const wait = ["wait", "--for=condition=Ready", kind, "-A", "--all", "--timeout=20m"];
    await step(`waiting for ${kind}`, () => project.run(["kubectl", ...wait]));
  }
  site.deleteIn(["vms", "plain", "volumes", "old"]);
  project.write("site.yaml", site.toString());
  await step("pulumi up, after Flux has taken over", up);
  await step("a backup", () => project.program("backup"));
}

/** Name in the recording -> file of the project. */
const COPIES = {
  "site.yaml": "site.yaml",
  "settings.yaml": SETTINGS,
  "site.json": `.site/${STACK}/site.json`,
  "comment.txt": "report/comment.md",
  "preview.json": "report/preview.json",
  [KEY]: KEY,
};

export const OF_HOSTS = [
  "/var/lib/pulumi-microvm",
  "/var/lib/microvms",
  "/nix/var/nix/gcroots/microvm",
  "/nix/var/nix/gcroots/pulumi-microvm*",
];
/** Gitea has its repository in a volume of OpenEBS. */
const OF_GUESTS = ["/var/lib/k0s", "/var/openebs"];
/** The backup is recorded once, and it has the data of the control plane. */
const LEFT_OUT = [
  "/var/lib/pulumi-microvm/backups/*/*",
  // Gitea works without these.
  "*.git/hooks",
  "*/queues",
  "*/indexers",
  "*/avatars",
  "*/sessions",
  "*/log",
  "*/tmp",
  ...["etcd", "pki", "manifests"].map((name) => `/var/lib/k0s/${name}`),
];
const MACHINES = { hv1: OF_HOSTS, hv2: OF_HOSTS, kc1: OF_GUESTS, kw1: OF_GUESTS };

/** The positions of the code that has registered a resource have paths of this machine. */
export const withoutPositions = (key: string, value: unknown): unknown =>
  key === "sourcePosition" || key === "stackTrace" ? undefined : value;

export async function recordStored(project: Project, recording: Recording): Promise<void> {
  const write = (name: string, json: string): void =>
    recording.writeJson(name, JSON.parse(project.portable(json), withoutPositions));
  for (const [name, file] of Object.entries(COPIES)) {
    recording.write(name, project.portable(project.read(file)));
  }
  write("state.json", await project.pulumi("stack", "export", "--show-secrets"));
  write("status.json", await project.program("status", "--json"));
  write("flake-output.json", await project.evaluate(project.at(`.site/${STACK}`)));
  recording.writeJson("cluster.json", await clusterObjects(project));
  for (const [name, roots] of Object.entries(MACHINES)) {
    const input = listingScript(roots, LEFT_OUT);
    const listing = await run(sshCommand(...sshTarget(name), "sh", "-s"), { input });
    recording.writeJson(`files/${name}.json`, parseListing(listing));
  }
  await project.program("backup", "fetch", "--output", recording.at(BACKUP));
  const bundle = ["bundle", "create", recording.at("gitops.bundle"), "--all"];
  await run(["git", "-C", project.at("gitops"), ...bundle]);
}

const texts = z.record(z.string(), z.string()).default({});
const objectList = z.object({
  items: z.array(
    z.object({
      kind: z.string(),
      metadata: z.object({
        name: z.string(),
        namespace: z.string().optional(),
        labels: texts,
        annotations: texts,
        managedFields: z.array(z.object({ manager: z.string() })).default([]),
      }),
    }),
  ),
});
const KINDS = "nodes,namespaces,configmaps,secrets,deployments,gitrepositories,kustomizations";

/** The metadata of the objects that have a label, an annotation or a field manager of ours. */
async function clusterObjects(project: Project): Promise<unknown> {
  const get = ["kubectl", "get", KINDS, "-A", "-o", "json", "--show-managed-fields"];
  const { items } = objectList.parse(JSON.parse(await project.run(get)));
  return items.filter((item) => JSON.stringify(item).includes("pulumi-microvm"));
}
