/** Gitea as the bootstrap expects it: its address, its administrator, and its webhook. */
import { sha256 } from "../../base/hash";
import { FLUX_NAMESPACE } from "../../contract/gitops";
import type { Webhook } from "../../contract/resources/gitSeed";
import type { GitOpsModel } from "../../site/gitops/model";
import type { TreeFault } from "../releases/fault";
import { dig, isJsonMap, listAt, mapAt, helmMerge, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { dataTexts, apiGroup, isSame } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import type { BootstrapObject } from "./files";

/** The default of the chart, and the port of the pod. */
const PORT = 3000;
/** The Service of notification-controller for Receivers. */
const RECEIVER_HOST = `webhook-receiver.${FLUX_NAMESPACE}.svc.cluster.local`;
/** The types of Receivers that accept Gitea's requests. */
const RECEIVER_TYPES = ["github", "generic"];

const SERVICE_URL = /^http:\/\/([a-z0-9-]+)\.([a-z0-9-]+)(\.svc(\.cluster\.local\.?)?)?(:\d+)?\//;

export interface GiteaAdminLogin {
  user: string;
  password: string;
  file: string;
}

export function giteaRelease({ seeds }: GitOpsModel) {
  const [release] = seeds.find(({ name }) => name === "gitea")?.releases ?? [];
  const { namespace = "", releaseName = "", values } = release ?? {};
  const port = isJsonMap(values) ? dig(values, "service", "http", "port") : undefined;
  return { namespace, releaseName, port: typeof port === "number" ? port : undefined };
}

/** Reads the login from the Secret in Gitea's namespace that suits the chart's `existingSecret`. */
export function findGiteaAdmin(
  objects: readonly BootstrapObject[],
  namespace: string,
): GiteaAdminLogin | undefined {
  const secrets = objects.filter((one) => one.kind === "Secret" && one.namespace === namespace);
  for (const { object, origin } of secrets) {
    const { username: user, password } = dataTexts(object);
    if (user !== undefined && password !== undefined) return { user, password, file: origin.file };
  }
  return undefined;
}

/** Splits the URL of a GitRepository. Undefined if it names no Service of a Gitea chart. */
function addressOf(source: BootstrapObject) {
  const url = textAt(source.object, "spec", "url");
  const [start, service = "", namespace = "", , , port = ":80"] = SERVICE_URL.exec(url) ?? [];
  if (start === undefined || !service.endsWith("-http")) return undefined;
  const repository = url.slice(start.length).replace(/(\.git)?\/?$/, "");
  const releaseName = service.slice(0, -"-http".length);
  return { namespace, releaseName, port: Number(port.slice(1)), repository };
}

/** The repository's URL inside the cluster. The bootstrap's `source` may choose the port. */
export function giteaUrl(gitOps: GitOpsModel, source?: BootstrapObject): string {
  const { namespace, releaseName, port = source && addressOf(source)?.port } = giteaRelease(gitOps);
  const { owner = "", name = "" } = gitOps.repository ?? {};
  const host = `${releaseName}-http.${namespace}.svc.cluster.local:${port ?? PORT}`;
  return `http://${host}/${owner}/${name}.git`;
}

/** The prefixes of the tokens of GitHub and GitLab. */
const FOREIGN_TOKEN = /^(gh[pous]_|github_pat_|glpat-|gldt-)/;

/** Checks that Flux can log in to Gitea with the bootstrap's Secret of this name. */
export function fluxLoginFaults(objects: readonly BootstrapObject[], name: string): TreeFault[] {
  const key = { kind: "Secret", namespace: FLUX_NAMESPACE, name };
  const object = objects.find((one) => isSame(one, key));
  if (object === undefined) return [];
  const { username, password, bearerToken, identity } = dataTexts(object.object);
  const token = (username && password ? password : bearerToken) ?? "";
  if (token !== "" && !FOREIGN_TOKEN.test(token)) return [];
  const without = identity === undefined ? "no username and password" : "only an SSH key";
  const has = token === "" ? without : "a token of another Git server";
  const what = `it has ${has}, so Flux cannot log in to the private repository in Gitea over HTTP`;
  const remedy = "remove it from gitops.flux.bootstrap and from the tree, and up makes this Secret";
  return [{ object, path: [], what, remedy }];
}

/** Checks that a GitRepository reads the repository and the branch that `up` pushes. */
export function gitRepoFaults(object: BootstrapObject, gitOps: GitOpsModel): TreeFault[] {
  const { namespace, releaseName, port } = giteaRelease(gitOps);
  const repository = `${gitOps.repository?.owner ?? ""}/${gitOps.repository?.name ?? ""}`;
  const stated = addressOf(object);
  const path = ["spec", "url"];
  if (stated === undefined) {
    const what = "Flux would not read the Gitea of the site";
    return [{ object, path, what, remedy: `write url: ${giteaUrl(gitOps)}` }];
  }
  if (!["", "generic"].includes(textAt(object.object, "spec", "provider"))) {
    const what = "Gitea does not accept the login of this provider";
    return [{ object, path: ["spec", "provider"], what, remedy: "remove spec.provider" }];
  }
  const ref = mapAt(object.object, "spec", "ref");
  const pinned = ["commit", "name", "semver", "tag"].find((key) => textAt(ref, key) !== "");
  const named = /^refs\/heads\/(.+)/.exec(textAt(ref, "name"))?.[1];
  if (pinned !== undefined && (pinned !== "name" || named === undefined)) {
    const remedy = `write ref: { branch: ${gitOps.branch} }`;
    return [{ object, path: ["spec", "ref"], what: "Flux would not follow a branch", remedy }];
  }
  const pairs = [
    ["gitops.seeds.gitea.namespace", namespace, stated.namespace],
    ["gitops.seeds.gitea.releaseName", releaseName, stated.releaseName],
    ["gitops.seeds.gitea.values.service.http.port", port ?? stated.port, stated.port],
    ["gitops.repository", repository, stated.repository],
    // The default of source-controller.
    ["gitops.branch", gitOps.branch, named ?? (textAt(ref, "branch") || "master")],
  ] as const;
  return pairs.flatMap(([key, ofSite, ofTree]) => {
    const what = `Flux would read from ${ofTree}, but the site has ${ofSite}`;
    return ofSite === ofTree ? [] : [{ object, path, what, remedy: `set ${key} to ${ofTree}` }];
  });
}

/**
 * Where Gitea may send webhooks. By default, it calls no address of a private network. Gitea 1
 * needs the Receiver's name, and `external` to keep public hosts. Gitea 28 drops `external`, and
 * needs the Receiver's address. Gitea 1 takes a network with a port for a name that nothing has.
 */
const allowedWebhookHosts = (serviceNetwork: string | undefined): string =>
  ["external", RECEIVER_HOST, ...(serviceNetwork ? [`${serviceNetwork}:80`] : [])].join(",");

/** The site with the values of Gitea that the bootstrap needs. The site's own values win. */
export function withGiteaValues(
  gitOps: GitOpsModel,
  source?: BootstrapObject,
  serviceNetwork?: string,
): GitOpsModel {
  const port = (source && addressOf(source)?.port) ?? PORT;
  const needed = helmMerge(
    { gitea: { config: { webhook: { ALLOWED_HOST_LIST: allowedWebhookHosts(serviceNetwork) } } } },
    port === PORT ? {} : forwarding(port),
  );
  const seeds = gitOps.seeds.map((seed) => {
    if (seed.name !== "gitea") return seed;
    const releases = seed.releases.map(({ values, ...release }) => {
      return { ...release, values: helmMerge(needed, isJsonMap(values) ? values : {}) };
    });
    return { ...seed, releases };
  });
  return { ...gitOps, seeds };
}

/** The chart's Service is headless by default, and then cannot forward another port. */
const forwarding = (port: number): JsonMap => ({
  service: { http: { port, clusterIP: "" } },
  gitea: { config: { server: { HTTP_PORT: PORT } } },
});

/**
 * The webhook for the first Receiver that reconciles the GitRepository `source`. Its path is as in
 * notification-controller (GetWebhookPath). Undefined if the tree does not have its token.
 */
export async function findFluxWebhook(
  objects: readonly TreeObject[],
  source: string,
): Promise<Webhook | undefined> {
  const receivers = objects.filter(
    (one) => one.kind === "Receiver" && apiGroup(one) === "notification.toolkit.fluxcd.io",
  );
  for (const { namespace, name, read } of receivers) {
    const spec = mapAt((await read()).object, "spec");
    const isForSource = listAt(spec, "resources").some(
      (one) =>
        textAt(one, "kind") === "GitRepository" &&
        [source, "*"].includes(textAt(one, "name")) &&
        (textAt(one, "namespace") || namespace) === FLUX_NAMESPACE,
    );
    if (!isForSource || !RECEIVER_TYPES.includes(textAt(spec, "type"))) continue;
    const key = { kind: "Secret", namespace, name: textAt(spec, "secretRef", "name") };
    const secret = await objects.find((one) => isSame(one, key))?.read();
    const token = secret && dataTexts(secret.object)["token"];
    if (token === undefined) continue;
    const digest = sha256(`${token}${name}${namespace}`);
    return { url: `http://${RECEIVER_HOST}/hook/${digest}`, token };
  }
  return undefined;
}
