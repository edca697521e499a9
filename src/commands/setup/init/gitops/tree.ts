/** The files of the tree that a stack gets from the template. Nothing is written here. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { failUsage } from "../../../terminal/errors";
import type { RepoFiles } from "../pin";
import { readIfExists, readTemplateFile, templateDir } from "../repository";
import type { InitArgs } from "../request";
import { rookYaml } from "./ceph";
import type { Ceph } from "./ceph";
import { TREE, fluxClusterPath, needsOwnApps, otherSitesWithTree, ownAppsPath } from "./prepare";

export const BY_HAND = `omit --gitops, and follow "Without init" in ${TREE}/README.md`;
export const HELLO_APP_FILE = `${TREE}/apps/hello.yaml`;
const APPS = `${TREE}/apps/kustomization.yaml`;
const NO_APPS = `apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The workloads of this stack. To run one of another stack too, list it: ../apps/hello.yaml
resources: []
`;

export interface GitOpsTreeFiles {
  /** Those that are missing or must change. */
  files: RepoFiles;
  /** Whether Flux will apply the first app. */
  hasApp: boolean;
}

/** Whether another site refers to the tree. */
const isShared = (request: InitArgs): boolean => otherSitesWithTree(request).length > 0;

/** The values of Ceph name the workers of one stack, so each further stack has its own add-ons. */
const addOnsPath = (request: InitArgs): string =>
  isShared(request) ? `infrastructure-${request.shortStack}` : "infrastructure";

const appsPath = (request: InitArgs): string =>
  needsOwnApps(request) ? ownAppsPath(request.shortStack) : "apps";

/** Each folder of the tree that the stack applies, with its path in the template. */
export const gitOpsFolders = (request: InitArgs): [folder: string, source: string][] => [
  [fluxClusterPath(request.shortStack), fluxClusterPath("prod")],
  [addOnsPath(request), "infrastructure"],
  [appsPath(request), "apps"],
];

/** Each file of the tree that the stack needs, with its path in the template. */
export function gitOpsPaths(request: InitArgs): [path: string, source: string][] {
  return gitOpsFolders(request).flatMap(([folder, source]) =>
    readdirSync(join(templateDir(request.root), TREE, source)).map((name): [string, string] => [
      `${TREE}/${folder}/${name}`,
      `${TREE}/${source}/${name}`,
    ]),
  );
}

const presentText = ({ directory }: InitArgs, path: string): string | undefined =>
  readIfExists(join(directory, path))?.replaceAll("\r\n", "\n");

/** Lists the files to write into the tree. Refuses to change one that the user has edited. */
export function planGitOpsFiles(request: InitArgs, ceph: Ceph): GitOpsTreeFiles {
  const addOns = addOnFiles(request, ceph);
  if (needsOwnApps(request)) {
    const list = `${TREE}/${appsPath(request)}/kustomization.yaml`;
    if (presentText(request, list) === undefined) addOns.set(list, { content: NO_APPS });
    return { files: addOns, hasApp: false };
  }
  const files = new Map([...addOns, ...appFiles(request)]);
  const textOf = (path: string): string =>
    String(files.get(path)?.content ?? presentText(request, path) ?? "");
  return {
    files,
    hasApp: textOf(HELLO_APP_FILE) !== "" && /^[^#\n]*\bhello\.yaml/m.test(textOf(APPS)),
  };
}

/**
 * Adds the first app only to a tree that has never had it, and that no stack applies yet. So a
 * deleted app does not return, and a new stack does not change what the others run.
 */
function appFiles(request: InitArgs): RepoFiles {
  const templateText = (path: string): string => readTemplateFile(request.root, path);
  const list = presentText(request, APPS);
  const hasFile = presentText(request, HELLO_APP_FILE) !== undefined;
  if (!isShared(request) && !hasFile && list === undefined) {
    return new Map([HELLO_APP_FILE, APPS].map((path) => [path, { content: templateText(path) }]));
  }
  // kustomize fails without the directory, and for a listed file that is missing.
  if (hasFile || (list !== undefined && list !== templateText(APPS))) return new Map();
  return new Map([[APPS, { content: templateText(APPS).replace("\n  - hello.yaml", " []") }]]);
}

function addOnFiles(request: InitArgs, ceph: Ceph): RepoFiles {
  const hasCeph = ceph.workers.length > 0;
  const edits: Record<string, (text: string) => string> = {
    [`${TREE}/${fluxClusterPath("prod")}/infrastructure.yaml`]: (text) =>
      text.replace(`./${TREE}/infrastructure`, `./${TREE}/${addOnsPath(request)}`),
    [`${TREE}/${fluxClusterPath("prod")}/apps.yaml`]: (text) =>
      text.replace(`./${TREE}/apps`, `./${TREE}/${appsPath(request)}`),
    [`${TREE}/infrastructure/kustomization.yaml`]: (text) =>
      hasCeph ? text : text.replace("- rook-ceph.yaml", "# - rook-ceph.yaml"),
    [`${TREE}/infrastructure/rook-ceph.yaml`]: (text) => (hasCeph ? rookYaml(text, ceph) : text),
  };
  const files: RepoFiles = new Map();
  const edited: string[] = [];
  for (const [path, source] of gitOpsPaths(request)) {
    if ([HELLO_APP_FILE, APPS].includes(source)) continue;
    const template = readTemplateFile(request.root, source);
    const content = edits[source]?.(template) ?? template;
    const present = presentText(request, path);
    const isUnedited = present === undefined || present === template;
    if (isUnedited) files.set(path, { content });
    else if (present !== content && content !== template) edited.push(path);
  }
  if (edited.length > 0) {
    failUsage(
      `--gitops would overwrite your changes in ${edited.join(", ")}`,
      `Move these files away, run init again, and repeat your changes. Or ${BY_HAND}.`,
    );
  }
  return files;
}
