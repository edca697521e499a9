/** The programs that the add-ons of a site need on this machine. */
import { runGit } from "../../../base/git";
import { findProgram } from "../../../base/programs";
import { pulumiCommand } from "../../../contract/commands";
import type { GitOpsModel, GitOpsTreeModel } from "../../../site/gitops/model";
import { readConfigValue } from "../../pulumi/config";
import { localFinding, installRemedy } from "../../terminal/programs";
import type { DoctorFinding } from "../../terminal/programs";
import { checkMinVersion, toolVersion } from "./local";

/** The provider refuses older versions: clients/helm/helm.ts. */
const OLDEST_HELM = [4];
/** How each value begins that SOPS has encrypted. */
const SOPS_VALUE = "ENC[AES256_GCM,";

export async function checkAddOnTools(
  directory: string,
  stack: string | undefined,
  { tree }: GitOpsModel,
): Promise<DoctorFinding[]> {
  const configured = stack && (await readConfigValue({ directory, stack }, "helm"));
  const helm = await toolVersion(configured ?? "helm", "version", "--short");
  const remedy = configured
    ? `The stack names ${configured}. To use the one on PATH, ` +
      `run ${pulumiCommand("config rm", "helm")}.`
    : installRemedy("kubernetes-helm");
  return [
    ...checkMinVersion("Helm", helm, OLDEST_HELM, remedy),
    ...(tree === undefined ? [] : await treeFindings(tree)),
  ];
}

async function treeFindings(tree: GitOpsTreeModel): Promise<DoctorFinding[]> {
  const findings: DoctorFinding[] = [];
  if (!["kubectl", "kustomize"].some((name) => findProgram(name) !== undefined)) {
    const remedy = `One of them builds the GitOps tree. ${installRemedy("kubectl")}`;
    findings.push(localFinding("neither kubectl nor kustomize is on PATH", remedy));
  }
  if (findProgram("sops") === undefined && (await treeContains(tree, SOPS_VALUE))) {
    const remedy = `Files of the GitOps tree are encrypted with it. ${installRemedy("sops")}`;
    findings.push(localFinding("sops is not on PATH", remedy));
  }
  return findings;
}

/** Whether a file of the tree has this text. */
async function treeContains({ directory }: GitOpsTreeModel, text: string): Promise<boolean> {
  const search = ["grep", "--no-index", "--exclude-standard", "--quiet", "--fixed-strings"];
  const result = await runGit(directory, [...search, "-e", text]).catch(() => null);
  return result?.code === 0;
}
