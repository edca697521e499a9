/** The arguments of a `Site`, and those of its provider. */
import { earlierBackupsArgs } from "../src/backups/components";
import type { FlakeOutput } from "../src/evaluation/evaluate";
import type { SiteModel } from "../src/site/model";
import type { SiteGitOps } from "./gitops/gitOps";
import { clusterJson, providerHostsJson } from "./providerInputs";
import type { ProviderArgs } from "./resources";
import type * as pulumi from "./sdk/pulumi";

export interface SiteArgs {
  /** The site with its defaults. `Site` checks its references, and that nothing collides. */
  model: SiteModel;
  /** The evaluated output of the site's flake. */
  built: FlakeOutput;
  /**
   * Private SSH key for the hosts, in OpenSSH format. Default: only the agent and key files are
   * used.
   */
  privateKey?: pulumi.Output<string> | undefined;
  /** Private SSH host keys by the name of the VM, in OpenSSH format. Default: hosts create them. */
  guestKeys?: Readonly<Record<string, pulumi.Output<string>>> | undefined;
  /** Path of the program `helm`. Default: `helm` on the PATH. */
  helm?: string | undefined;
  /** Add-ons and GitOps settings of the cluster. Required if the site has `gitops`. */
  gitOps?: SiteGitOps | undefined;
}

/**
 * Arguments for a provider that a program creates itself, to pass to a Site or to single
 * components.
 */
export function providerArgs({
  model,
  privateKey,
  helm,
}: Pick<SiteArgs, "model" | "privateKey" | "helm">): ProviderArgs {
  const { agent, identityFiles } = model.credentials;
  const hosts = providerHostsJson(model.hypervisors);
  const cluster = clusterJson(model);
  return { hosts, agent, identityFiles, privateKey, cluster, helm, ...earlierBackupsArgs(model) };
}
