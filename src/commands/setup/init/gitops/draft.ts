/** Adds the key `gitops`, the raw volumes and the tree to a draft. Nothing is written here. */
import { isMap, isNode, isScalar, parse, parseDocument } from "yaml";
import { z } from "zod";
import { isSiteModule } from "../../../../base/project";
import { ipOfCidr } from "../../../../contract/ip";
import { DOCS } from "../../../../contract/manual";
import { formatSize } from "../../../../contract/sizes";
import { isHiddenByNat } from "../../../../site/cluster/reachability";
import { isLocalEndpoint } from "../../../../site/hypervisor/thisMachine";
import type { SiteModel } from "../../../../site/model";
import { failUsage } from "../../../terminal/errors";
import type { NewHost } from "../hosts";
import { parseGeneratedSite } from "../plan";
import type { InitDraft } from "../plan";
import { ADD_ON_WORKER_MIB } from "../proposal";
import { readTemplateFile } from "../repository";
import type { InitArgs } from "../request";
import { COMMENTS, editSiteText, insertYamlEntries, render } from "../siteText";
import { OSD_VOLUME, describeCephLayout, hasVolume, hasBlockingTaint } from "./ceph";
import type { Ceph } from "./ceph";
import { TREE, fluxClusterPath, fluxManifestsPath, ownAppsPath } from "./prepare";
import type { GitOpsSetup } from "./prepare";
import { addServiceAddresses } from "./services";
import { chooseStorage, requireSameStorage } from "./storage";
import { TEMPLATE_SEEDS } from "./template";
import { HELLO_APP_FILE, BY_HAND, planGitOpsFiles } from "./tree";

const COMMENT = "# `up` installs these add-ons. Then Flux applies gitops/: see its README.";

/** True if a previous run has written the site. Refuses a tree that is laid out differently. */
export function hasGeneratedTree({ gitOps }: SiteModel, request: InitArgs): boolean {
  if (gitOps?.tree === undefined) return false;
  if (gitOps.flux?.manifests !== fluxManifestsPath(request.shortStack)) {
    failUsage(`${request.siteFile} already refers to a tree of your own`, "Omit --gitops.");
  }
  requireSameStorage(gitOps.seeds, request);
  return true;
}

/** The draft for a site that gets no new host. */
export const unchanged = ({ text, model }: { text: string; model: SiteModel }): InitDraft => ({
  plan: { siteText: text, model, files: new Map(), absent: [] },
  summary: "",
  notesWith: () => [],
});

/** Warns if even the largest worker is too small for the add-ons. */
function memoryNotes({ name, memoryMiB }: { name: string; memoryMiB: number }): string[] {
  if (memoryMiB >= ADD_ON_WORKER_MIB) return [];
  return [
    `${name} has ${formatSize(memoryMiB)} of memory. Cilium, Flux, Gitea and a small app need ` +
      `${formatSize(ADD_ON_WORKER_MIB)} on one worker, or pods can be killed. Raise its ` +
      "`memory`, use a larger host, or omit --gitops.",
  ];
}

/** Adds Flux, Gitea and storage to the draft. Refuses a site that cannot run them. */
export async function addGitOpsToDraft(
  draft: InitDraft,
  hosts: readonly NewHost[],
  request: InitArgs,
  { branch, manifests, hasOwnApps }: GitOpsSetup,
): Promise<InitDraft> {
  const { plan } = draft;
  if (hasGeneratedTree(plan.model, request)) return draft;
  const workers = plan.model.vms.filter(({ role, running }) => role === "worker" && running);
  const [roomiest] = workers
    .filter((vm) => !hasBlockingTaint(vm))
    .sort((a, b) => b.memoryMiB - a.memoryMiB);
  if (roomiest === undefined && workers.length > 0) {
    failUsage("--gitops needs a worker without a taint for Gitea", `Add one, or ${BY_HAND}.`);
  }
  if (roomiest === undefined) {
    failUsage(
      "--gitops needs a cluster with a running worker, and the site has none",
      `Omit --gitops, or first add a cluster to the site: ${DOCS}/cluster.md.`,
    );
  }
  const unread = [...new Set(workers.map(({ hypervisor }) => hypervisor))].filter(
    (hypervisor) => !hosts.some(({ name }) => name === hypervisor),
  );
  if (unread.length > 0) {
    failUsage(
      `--gitops must read the free disk of each host with a worker, also of ${unread.join(", ")}`,
      "Name these hosts too.",
    );
  }

  requireReachableApi(plan.model);

  const ceph = await chooseStorage(plan.model, hosts, request.flags);
  const entries = parseDocument(plan.siteText);
  const counted = ceph.workers.filter((vm) => !hasVolume(vm) && !entries.hasIn(["vms", vm.name]));
  if (counted.length > 0) {
    const names = counted.map(({ name }) => name).join(", ");
    failUsage(
      `--gitops cannot add a volume for Ceph to one VM of an entry with count: ${names}`,
      `Add \`${OSD_VOLUME}: { size: ${formatSize(ceph.sizeMiB)}, fsType: none }\` to the ` +
        "volumes of the entry, or give that VM its own entry: " +
        `${DOCS}/operations.md#several-vms-in-one-entry.`,
    );
  }
  const tree = planGitOpsFiles(request, ceph);
  const services = await addServiceAddresses(plan, hosts, request, tree);
  const key = keyOf(request, branch, roomiest.name, ceph);
  const osd = { [OSD_VOLUME]: { size: formatSize(ceph.sizeMiB), fsType: "none" } };
  const withVolumes = editSiteText(services.siteText, (text) =>
    ceph.workers
      .filter((vm) => !hasVolume(vm))
      .reduce((edited, { name }) => insertYamlEntries(edited, ["vms", name, "volumes"], osd), text),
  );
  // The key refers to files that do not exist yet, so the model is that of the site without it.
  const model = parseGeneratedSite(withVolumes, request.siteFile);
  const siteText = editSiteText(withVolumes, (text) => withKey(text, key, request));
  const replacements = tree.files;
  if (manifests !== undefined) {
    replacements.set(`${TREE}/${fluxManifestsPath(request.shortStack)}`, { content: manifests });
  }
  const files = new Map([...plan.files].filter(([path]) => !replacements.has(path)));
  const summary = [
    ...(draft.summary === "" ? [] : [draft.summary]),
    ...services.summary,
    `Flux runs Cilium and OpenEBS from ${TREE}/, which it reads from Gitea on ${roomiest.name}.`,
    ...describeCephLayout(ceph),
    ...(tree.hasApp ? [`A first app is in ${HELLO_APP_FILE}. \`up\` prints how to reach it.`] : []),
    ...(hasOwnApps
      ? [`The stack runs no app until you list one in ${TREE}/${ownAppsPath(request.shortStack)}.`]
      : []),
  ].join("\n");
  return {
    plan: { ...plan, siteText, model, files, replacements },
    summary,
    notesWith: (kept) => [...draft.notesWith(kept), ...services.notes, ...memoryNotes(roomiest)],
  };
}

/** With Gitea, `up` connects to the endpoint itself, and not through a hypervisor. */
function requireReachableApi({ cluster, hypervisors }: SiteModel): void {
  const endpoint = cluster?.endpoint ?? "";
  const closed = hypervisors
    .filter((host) => !isLocalEndpoint(host.endpoint))
    .flatMap(({ networks = [] }) => networks)
    .filter(({ kind }) => kind === "nat")
    .find(({ addresses: cidrs, allowFrom }) =>
      isHiddenByNat(endpoint, { cidrs, gateways: cidrs.map(ipOfCidr), allowFrom }),
    );
  if (closed === undefined) return;
  failUsage(
    `--gitops needs a connection to the API, but only the host reaches ${endpoint}, behind NAT`,
    "Run init without --gitops. To add it afterwards, route a VPN to that network, and put the " +
      `addresses of the VPN into networks.${closed.name}.allowFrom of each site on this host.`,
  );
}

/** The key `gitops` of the site. `node`: the worker that gets the volume of Gitea. */
function keyOf({ shortStack: stack }: InitArgs, branch: string, node: string, ceph: Ceph): object {
  return {
    tree: `../${TREE}`,
    path: fluxClusterPath(stack),
    repository: "platform/cluster",
    ...(branch !== "main" && { branch }),
    flux: { manifests: fluxManifestsPath(stack) },
    seeds: {
      ...TEMPLATE_SEEDS,
      ...(ceph.workers.length === 0 && { rookCeph: undefined }),
      gitea: { ...TEMPLATE_SEEDS.gitea, node },
    },
  };
}

const keyIn = (text: string): unknown =>
  z.looseObject({}).parse(parse(text, { merge: true, maxAliasCount: -1 }))["gitops"];

const rangeOf = (node: unknown): readonly number[] => (isNode(node) ? node.range : undefined) ?? [];

/** Replaces the key only if it is as init writes it without --gitops. */
function withKey(text: string, key: object, { root, siteFile }: InitArgs): string {
  const { contents } = parseDocument(text);
  const pair = isMap(contents)
    ? contents.items.find((item) => isScalar(item.key) && item.key.value === "gitops")
    : undefined;
  if (pair === undefined) return insertYamlEntries(text, [], { gitops: key });
  const start = rangeOf(pair.key)[0] ?? 0;
  const old = text.slice(start, rangeOf(pair.value)[1] ?? start).trimEnd();
  const template = readTemplateFile(root, "stacks/prod.yaml");
  if (old.includes("#") || JSON.stringify(keyIn(text)) !== JSON.stringify(keyIn(template))) {
    const line = text.slice(0, start).split("\n").length;
    const place = isSiteModule(siteFile) ? siteFile : `${siteFile}:${line}`;
    failUsage(
      `${place}: gitops differs from what init writes, and --gitops would replace it`,
      `Remove the key, run init again, and move your settings to ${TREE}/. Or ${BY_HAND}.`,
    );
  }
  const lines = (block: string): string =>
    text.includes("\r\n") ? block.replaceAll("\n", "\r\n") : block;
  const oldComment = `# ${(COMMENTS["gitops"] ?? "").replaceAll("\n", "\n#")}`;
  return (
    text.slice(0, start).replace(lines(oldComment), COMMENT) +
    lines(render({ gitops: key }, [], {}).trimEnd()) +
    text.slice(start + old.length)
  );
}
