/** The programs that the add-ons of a site need on this machine. */
import { runGit } from "../../base/git";
import { findProgram } from "../../base/programs";
import type { GitOpsModel, TreeModel } from "../../site/gitops/model";
import { configuredValue } from "../state/pulumi";
import { here } from "./finding";
import type { Finding } from "./finding";
import { tooOld, versionOf } from "./local";
import { fromNixpkgs, install } from "./programs";

/** The provider refuses older versions: clients/helm/helm.ts. */
const OLDEST_HELM = [4];

export async function addOnFindings(
  directory: string,
  stack: string | undefined,
  { tree }: GitOpsModel,
): Promise<Finding[]> {
  const configured = stack && (await configuredValue({ directory, stack }, "helm"));
  const helm = await versionOf(configured ?? "helm", "version", "--short");
  return [
    ...tooOld("Helm", helm, OLDEST_HELM, `Run: ${fromNixpkgs("kubernetes-helm")}`),
    ...(tree === undefined ? [] : await treeFindings(tree)),
  ];
}

async function treeFindings(tree: TreeModel): Promise<Finding[]> {
  const findings: Finding[] = [];
  if (!["kubectl", "kustomize"].some((name) => findProgram(name) !== undefined)) {
    const remedy = `One of them builds the GitOps tree. ${install("kubectl")}`;
    findings.push(here("neither kubectl nor kustomize is on PATH", remedy));
  }
  if (findProgram("sops") === undefined && (await isEncrypted(tree))) {
    const remedy = `Files of the GitOps tree are encrypted with it. ${install("sops")}`;
    findings.push(here("sops is not on PATH", remedy));
  }
  return findings;
}

/** Whether a file of the tree has a value that SOPS has encrypted. */
async function isEncrypted({ directory }: TreeModel): Promise<boolean> {
  const search = ["grep", "--no-index", "--exclude-standard", "--quiet", "--fixed-strings"];
  const result = await runGit(directory, [...search, "-e", "ENC[AES256_GCM,"]).catch(() => null);
  return result?.code === 0;
}
