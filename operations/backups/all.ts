/** `pulumi-microvm backup`: backs up the cluster, and with `--all` also the PVCs. */
import { needsNoBackup } from "../../clients/k8up/health";
import { listBackupSchedules } from "../../clients/k8up/objects";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { listVolumeClaims, pvcTitle } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { shortList } from "../../contract/plural";
import { withStackCluster } from "../stack/cluster";
import { giteaClaimInSite, giteaClaimInState } from "../stack/giteaClaim";
import { tryLoadSiteModel } from "../stack/site";
import type { StackState } from "../stack/state";
import { EXIT, messageWithRemedy } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { wasInterrupted } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { claimsBackupCommand } from "./claims/command";
import { backupCommand } from "./cluster/backup";

export interface BackupParts {
  cluster: boolean;
  claims: boolean;
}

export async function backupOnlyClusterCommand(
  terminal: Terminal,
  flags: StackFlags,
): Promise<ExitCode> {
  const code = await backupCommand(terminal, flags);
  terminal.note(`The data in PVCs was left out. To include it: ${ownCommand("backup --all")}`);
  return code;
}

/** Exits with 5 if a claim is left out, because its namespace has no schedule. */
export async function backupAllCommand(terminal: Terminal, flags: StackFlags): Promise<ExitCode> {
  const { hasSchedules, leftOut } = await withStackCluster(terminal, flags, ({ context, state }) =>
    readCoverage(context.pool.cluster().objects(context), findGiteaClaim(state, flags)),
  );
  const code = await backUpEverything(terminal, flags, { cluster: true, claims: hasSchedules });
  if (leftOut.length === 0) return code;
  const options = [...new Set(leftOut.map(({ namespace }) => `-n ${namespace}`))];
  terminal.note(
    `Nothing backs up ${shortList(5, leftOut.map(pvcTitle))}. To change that:\n` +
      `  ${ownCommand(["backup setup", ...options].join(" "))}`,
  );
  return code === EXIT.done ? EXIT.findings : code;
}

/** With an empty state, the cluster is that of the site file. */
function findGiteaClaim(state: StackState, flags: StackFlags): string | undefined {
  if (state.resources.length > 0) return giteaClaimInState(state);
  const site = tryLoadSiteModel(flags);
  return site && giteaClaimInSite(site);
}

interface Coverage {
  hasSchedules: boolean;
  leftOut: PvcName[];
}

async function readCoverage(objects: ObjectApi, giteaClaim: string | undefined): Promise<Coverage> {
  const [schedules, claims] = await Promise.all([
    listBackupSchedules(objects),
    listVolumeClaims(objects),
  ]);
  const covered = new Set(schedules.map(({ namespace }) => namespace));
  const leftOut = claims
    .filter((claim) => !needsNoBackup(claim))
    .map(({ metadata }) => metadata)
    .filter((name) => !covered.has(name.namespace) && pvcTitle(name) !== giteaClaim);
  return { hasSchedules: covered.size > 0, leftOut };
}

/** A failure of the cluster's backup does not cost that of the claims. */
export async function backUpEverything(
  terminal: Terminal,
  flags: StackFlags,
  parts: BackupParts,
): Promise<ExitCode> {
  const codes: ExitCode[] = [];
  if (parts.cluster) {
    const code = await backupCommand(terminal, flags).catch((error: unknown) => {
      if (wasInterrupted()) throw error;
      terminal.note(`error: ${messageWithRemedy(error)}`);
      return EXIT.failed;
    });
    codes.push(code);
  }
  if (parts.claims) codes.push(await claimsBackupCommand(terminal, [], flags));
  // The code of findings would hide a failure.
  if (codes.includes(EXIT.failed)) return EXIT.failed;
  return codes.find((code) => code !== EXIT.done) ?? EXIT.done;
}
