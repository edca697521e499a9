/** Finds the files of the source that a Kustomization names, if they are files of this checkout. */
import { join } from "node:path";
import { ancestorDirectories } from "../../base/project";
import { SourceFiles, MAYBE_INCLUDED_TEXT, clampPath } from "./artifact";
import { artifactCopyOperations, generateArtifact, splitSourceAlias } from "./artifactGenerator";
import type { GitCheckout } from "./checkout";
import { isTrueAt, listAt, mapAt, textAt, textsAt } from "./json";
import type { Json, JsonMap } from "./json";
import { enforceTreeLimit } from "./limits";
import { apiGroup, isSame, kubeKey, objectLabel } from "./objects";
import type { ObjectKey, TreeObject } from "./objects";

/** By what a GitRepository is known as this repository, beside the remotes of the checkout. */
export interface GiteaRepoAndBranch {
  /** OWNER/NAME in the Gitea of the cluster. */
  repository?: string | undefined;
  branch?: string | undefined;
}

export type FluxSourceLookup =
  | { artifact: SourceFiles }
  /** `missing`: no object defines it so far. `wanted`: a path that it must have. */
  | { why: string; missing?: { key: ObjectKey; wanted: string } };

const GENERATORS = "source.extensions.fluxcd.io";

export function parseSourceRef(reference: Json | undefined, namespace: string): ObjectKey {
  return {
    kind: textAt(reference, "kind") || "GitRepository",
    namespace: textAt(reference, "namespace") || namespace,
    name: textAt(reference, "name"),
  };
}

export const sourceRefKey = (kustomization: JsonMap): ObjectKey =>
  parseSourceRef(mapAt(kustomization, "spec", "sourceRef"), kubeKey(kustomization).namespace);

export class FluxSourceResolver {
  /** The sources that were found in the objects. */
  private readonly known = new Map<string, FluxSourceLookup>();
  /** Those that the bootstrap makes. An object with the same name replaces them. */
  private readonly assumed = new Map<string, SourceFiles>();
  private identity: ReturnType<GitCheckout["identity"]> | undefined;
  private readonly rootSource: ObjectKey;

  /** `root`: the root Kustomization. Its source is this checkout, whatever its URL is. */
  constructor(
    private readonly checkout: GitCheckout,
    private readonly root: JsonMap,
    private readonly names: GiteaRepoAndBranch = {},
  ) {
    this.rootSource = sourceRefKey(root);
    this.assumed.set(objectLabel(this.rootSource), checkout.artifact({}));
  }

  /** Rejects if Flux could not make the artifact. */
  of(kustomization: JsonMap, objects: readonly TreeObject[]): Promise<FluxSourceLookup> {
    const wanted = textAt(kustomization, "spec", "path");
    return this.find(sourceRefKey(kustomization), wanted, objects, 0);
  }

  /**
   * Takes a source that nothing defines for the one that a bootstrap makes, if the checkout has the
   * wanted path. An OCIRepository can be a directory above the root Kustomization.
   */
  assume(key: ObjectKey, wanted: string): boolean {
    const all = this.checkout.artifact({});
    const above = ancestorDirectories(clampPath(textAt(this.root, "spec", "path"))).reverse();
    const roots = { GitRepository: ["."], OCIRepository: above }[key.kind] ?? [];
    const root = roots.find(
      (one) => clampPath(wanted) !== "." && all.has(clampPath(join(one, wanted))),
    );
    if (root === undefined) return false;
    const whyAbsent = (path: string): string => all.whyAbsent(join(root, path));
    this.assumed.set(objectLabel(key), new SourceFiles(new Map(all.below(root)), whyAbsent));
    return true;
  }

  /** NAMESPACE/NAME of the GitRepositories that are this repository. */
  async repositories(objects: readonly TreeObject[]): Promise<string[]> {
    const names = [...this.assumed.keys()].flatMap(
      (one) => /^GitRepository (.*)/.exec(one)?.[1] ?? [],
    );
    for (const one of objects) {
      if (one.kind !== "GitRepository" || one.isEncrypted === true) continue;
      const other = await this.difference(mapAt((await one.read()).object, "spec"), objects);
      if (other === undefined) names.push(`${one.namespace}/${one.name}`);
    }
    return names;
  }

  private async find(
    key: ObjectKey,
    wanted: string,
    objects: readonly TreeObject[],
    level: number,
  ): Promise<FluxSourceLookup> {
    const name = objectLabel(key);
    enforceTreeLimit("levels", level, name);
    const found = this.known.get(name) ?? (await this.defined(key, objects, level + 1));
    if (found !== undefined) {
      if (!("missing" in found)) this.known.set(name, found);
      return found;
    }
    const artifact = this.assumed.get(name);
    if (artifact !== undefined) return { artifact };
    return { why: `the tree does not define ${name}`, missing: { key, wanted } };
  }

  private async defined(
    key: ObjectKey,
    objects: readonly TreeObject[],
    level: number,
  ): Promise<FluxSourceLookup | undefined> {
    const object = objects.find((one) => isSame(one, key));
    if (object === undefined) {
      return key.kind === "ExternalArtifact" ? this.ofGenerator(key, objects, level) : undefined;
    }
    if (key.kind !== "GitRepository")
      return { why: `${objectLabel(key)} is outside of this repository` };
    const spec = mapAt((await object.read()).object, "spec");
    const other = isSame(key, this.rootSource) ? undefined : await this.difference(spec, objects);
    if (other !== undefined) return { why: `${objectLabel(key)} is ${other}` };
    const own = this.checkout.artifact({
      ignore: textAt(spec, "ignore"),
      recurseSubmodules: isTrueAt(spec, "recurseSubmodules"),
      sparseCheckout: textsAt(spec, "sparseCheckout").map(clampPath),
    });
    const files = new Map(own.files);
    const unread: string[] = [];
    for (const include of listAt(spec, "include")) {
      const other = parseSourceRef(mapAt(include, "repository"), key.namespace);
      const included = await this.find(other, "", objects, level);
      const to = textAt(include, "toPath") || other.name;
      // The root must be read before the tree can define what it includes.
      if (!("artifact" in included)) {
        if (!isSame(key, this.rootSource)) return included;
        unread.push(clampPath(to));
        continue;
      }
      for (const [path, file] of included.artifact.below(clampPath(textAt(include, "fromPath")))) {
        files.set(clampPath(join(to, path)), file);
      }
    }
    const whyAbsent = (path: string): string =>
      ancestorDirectories(path).some((one) => unread.includes(one))
        ? MAYBE_INCLUDED_TEXT
        : own.whyAbsent(path);
    return { artifact: new SourceFiles(files, whyAbsent) };
  }

  /** What a GitRepository is, if it is not the branch of this repository. */
  private async difference(
    spec: JsonMap,
    objects: readonly TreeObject[],
  ): Promise<string | undefined> {
    const { urls, branch } = await (this.identity ??= this.checkout.identity());
    const root = await objects
      .find((one) => isSame(one, this.rootSource) && !one.isEncrypted)
      ?.read();
    const own = [...urls, textAt(root?.object, "spec", "url")].filter((url) => url !== "");
    const { host, path } = addressOf(textAt(spec, "url"));
    const isInGitea = IN_CLUSTER.test(host) && path === this.names.repository?.toLowerCase();
    if (!isInGitea && !own.map(addressOf).some((one) => one.host === host && one.path === path)) {
      return "another repository";
    }
    const isPinned = ["commit", "semver", "tag"].some((key) => textAt(spec, "ref", key) !== "");
    const stated = textAt(spec, "ref", "name") || textAt(spec, "ref", "branch");
    const isOwn = ["", branch, this.names.branch].includes(stated.replace(/^refs\/heads\//, ""));
    return isOwn && !isPinned ? undefined : "another revision of this repository";
  }

  private async ofGenerator(
    { namespace, name }: ObjectKey,
    objects: readonly TreeObject[],
    level: number,
  ): Promise<FluxSourceLookup | undefined> {
    const generators = objects.filter(
      (one) => apiGroup(one) === GENERATORS && one.namespace === namespace,
    );
    let unknown: FluxSourceLookup | undefined;
    for (const generator of generators) {
      const spec = mapAt((await generator.read()).object, "spec");
      const sourceOf = (alias: string, path: string): Promise<FluxSourceLookup> => {
        const reference = listAt(spec, "sources").find((one) => textAt(one, "alias") === alias);
        const wanted = path.replace(/[^/]*[*?[{].*/s, "");
        return this.find(parseSourceRef(reference, namespace), wanted, objects, level);
      };
      const pattern = splitSourceAlias(textAt(spec, "pathPattern"));
      const patterned = pattern.alias ? await sourceOf(pattern.alias, pattern.path) : undefined;
      if (patterned !== undefined && !("artifact" in patterned)) {
        // Another generator may still have the name.
        unknown ??= { missing: { key: generator, wanted: "" }, ...patterned };
        continue;
      }
      const copies = artifactCopyOperations(spec, name, patterned?.artifact);
      if (copies === undefined) continue;
      const withSources = [];
      for (const copy of copies) {
        if (copy.strategy === "Extract")
          return { why: `${objectLabel(generator)} extracts an archive` };
        const source = await sourceOf(copy.alias, copy.from);
        if (!("artifact" in source)) return source;
        withSources.push({ ...copy, source: source.artifact });
      }
      return { artifact: generateArtifact(objectLabel(generator), withSources) };
    }
    return unknown;
  }
}

/** A name of a Service. That of Gitea's chart ends with `-http`. */
const IN_CLUSTER = /\.svc(\.|$)|^[^.]+-(http|ssh)(\.[^.]+)?$/;

export const isInClusterUrl = (url: string): boolean => IN_CLUSTER.test(addressOf(url).host);

/** The same for the URLs of one repository with HTTP and SSH, and for `git@host:path`. Pure. */
function addressOf(url: string): { host: string; path: string } {
  const parts = /^(?:\w+:\/\/)?(?:[^/]*@)?([^/:]*)(?::\d+(?=\/))?[/:]*(.*?)(?:\.git)?\/*$/;
  const [, host = "", path = ""] = parts.exec(url.toLowerCase()) ?? [];
  return { host, path };
}
