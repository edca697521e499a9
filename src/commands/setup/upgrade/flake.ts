/** Points the flake's input `pulumi-microvm` at a release. The rest of flake.nix stays as it is. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { tryReadFile } from "../../../base/files";
import { fetchLockedTree, nixErrorSummary, runDirectly } from "../../../evaluation/nix";
import { findOtherModuleFile } from "../../../evaluation/ownModules";
import { CliError, EXIT, errorText } from "../../terminal/errors";
import { nixString } from "../init/nixText";
import { ownDependencySpec } from "../init/pin";
import { VENDOR_DIRECTORY, writeAtomically } from "../init/repository";
import { readLockedInput } from "./lock";
import type { Release } from "./release";
import { REPEAT_UPGRADE, listChangedFiles, runUpgradeTool } from "./programs";

const INPUT = /^[^#\n]*(?<![\w-])pulumi-microvm/;
const URL_KEY = /(?:\.|\s*=\s*\{[^{}]*?(?<![\w.-]))url\s*=\s*/;
/** The address in `pulumi-microvm.url = "…"`, or in `pulumi-microvm = { url = "…"; }`. */
const ADDRESS = new RegExp(`(?<=${INPUT.source}${URL_KEY.source})"[^"\\n]*"`, "m");
const OF_COPY = `path:./${VENDOR_DIRECTORY}`;

export interface FlakeInputPlan {
  /** The input's address. Undefined if it already names this release. */
  url: string | undefined;
  /** The address is that of the folder in vendor/. */
  isCopy: boolean;
  /** A host has no key for a Git server, so it needs an https address. */
  isFetchableByHosts: boolean;
  /** flake.nix is elsewhere, or states the input in another form, or has none. */
  isLeftToUser: boolean;
}

/** A flake that has a copy of the modules keeps one: its owner may not reach our repository. */
export async function planFlakeInput(project: string, release: Release): Promise<FlakeInputPlan> {
  const { pin, isInstalled } = release;
  const stated = ADDRESS.exec(tryReadFile(join(project, "flake.nix")) ?? "")?.[0];
  const isLeftToUser = stated === undefined;
  const hasCopy = stated?.includes(VENDOR_DIRECTORY) === true;
  // The tarball does not say from which commit it is.
  if (isInstalled && pin === undefined && !hasCopy && (await isLockedAt(project, release))) {
    const isFetchableByHosts = /^"(github:|(git\+)?https:)/.test(stated ?? "");
    return { url: undefined, isCopy: false, isFetchableByHosts, isLeftToUser };
  }
  if (pin === undefined || hasCopy) {
    return { url: OF_COPY, isCopy: true, isFetchableByHosts: false, isLeftToUser };
  }
  // Renovate has raised the tag in both files, and needs it there.
  const hasSameTag = isInstalled && stated !== undefined && namesTagOfPackage(project, stated);
  const url = hasSameTag ? undefined : `git+${pin.url}?rev=${pin.rev}`;
  return { url, isCopy: false, isFetchableByHosts: pin.url.startsWith("https:"), isLeftToUser };
}

/** Throws if Nix cannot fetch the input, so that an outage does not replace its address. */
async function isLockedAt(project: string, { root }: Release): Promise<boolean> {
  const locked = readLockedInput(project);
  if (locked === undefined || locked.type === "path") return false;
  const tree = await fetchLockedTree(runDirectly, locked).catch((error: unknown) => {
    const what = `Nix cannot fetch the flake's input: ${nixErrorSummary(errorText(error))}`;
    throw new CliError(what, EXIT.failed, REPEAT_UPGRADE);
  });
  return findOtherModuleFile(tree, root) === undefined;
}

function namesTagOfPackage(project: string, address: string): boolean {
  const tag = /#(.+)$/.exec(ownDependencySpec(project) ?? "")?.[1];
  return tag !== undefined && address.endsWith(`?ref=refs/tags/${tag}"`);
}

/** Returns the files that it has changed. No other input moves. */
export async function pinFlakeInput(project: string, plan: FlakeInputPlan): Promise<string[]> {
  const { url, isLeftToUser } = plan;
  if (isLeftToUser) return [];
  return listChangedFiles(project, ["flake.nix", "flake.lock"], async () => {
    const file = join(project, "flake.nix");
    const before = tryReadFile(file) ?? "";
    const text = url === undefined ? before : before.replace(ADDRESS, () => nixString(url));
    if (text !== before) writeAtomically(file, text, statSync(file).mode);
    const features = ["--extra-experimental-features", "nix-command flakes"];
    // `lock` follows a new address. Only `update` makes an older Nix see the new files of a copy.
    const words = plan.isCopy ? ["update", "pulumi-microvm"] : ["lock"];
    const what = "Nix cannot lock the flake's input pulumi-microvm";
    await runUpgradeTool(what, ["nix", "flake", ...words, ...features], project);
  });
}
