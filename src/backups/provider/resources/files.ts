/**
 * What each member gets in /etc/pulumi-microvm/agent, which only root can enter. Nothing of it is
 * read from the cluster, so no object there can run code, or send the keys or the data elsewhere.
 */
import { readFileSync } from "node:fs";
import { binModulePath } from "../../../base/packageFiles";
import { sha256 } from "../../../base/hash";
import { shellQuoted } from "../../../base/shell";
import type { AgentSettings } from "../../clients/agent";
import { backupSettingsSchema, toResticCredentials } from "../../contract/backups";
import type { Inputs } from "../../contract/resources/backups";

export interface AgentFiles {
  /** The program that a worker runs. */
  "agent.js": string;
  /** The `AgentSettings`, which that program reads. */
  "settings.json": string;
  /** What a controller needs for its upload: backups/scripts/guests/k0s-upload.sh. */
  "keys.sh": string;
}

/** `created`: when the cluster has got its backups. */
export function buildAgentFiles(wanted: Inputs, created: string): AgentFiles {
  const credentials = toResticCredentials(wanted.repository, wanted, wanted);
  const settings = { ...backupSettingsSchema.parse(wanted), created };
  const ofAgent: AgentSettings = { settings, credentials, pingUrl: wanted.pingUrl || undefined };
  const lines = [
    `store=${shellQuoted(wanted.repository)}`,
    `store_schedule=${shellQuoted(wanted.clusterSchedule)}`,
    ...Object.entries(credentials).map(([name, value]) => `export ${name}=${shellQuoted(value)}`),
  ];
  return {
    "agent.js": readFileSync(binModulePath("src/backups/agent/main"), "utf8"),
    "settings.json": JSON.stringify(ofAgent),
    "keys.sh": `${lines.join("\n")}\n`,
  };
}

export const digestAgentFiles = (files: AgentFiles): string => sha256(JSON.stringify(files));
