/** `pulumi-microvm pvc backup` and `pvc check`, and how each command of `pvc` begins. */
import { printable } from "../../../base/printable";
import { within } from "../../../base/wait";
import { backupCheckResult } from "../../clients/check";
import { pvcTitle } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { askBackupAgent } from "../../observation/agent";
import { backUpPvcs } from "../../provider/pvcs";
import type { OpenSite } from "../../../commands/ending/baseline";
import { withStackCluster } from "../../../commands/stack/cluster";
import { explainCheckFaults } from "../findings/backupFaults";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import { printJson } from "../../../commands/terminal/terminal";
import type { JsonFlag, Terminal } from "../../../commands/terminal/terminal";
import { reportPvcBackups } from "./backup";
import { PVC_WORK_SECONDS, requireBucket, withPvcWork } from "../../../pvcs/commands/work";
import type { PvcWorkWithHosts } from "../../../pvcs/commands/work";

export function withPvcs(
  terminal: Terminal,
  flags: StackFlags,
  use: (work: PvcWorkWithHosts, site: OpenSite) => Promise<ExitCode>,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, ({ context, state, hosts }) =>
    withPvcWork(within(context, PVC_WORK_SECONDS), (work) =>
      use(work, { terminal, flags, state, hosts }),
    ),
  );
}

/** `names`: namespaces, and PVCs as NAMESPACE/NAME. Default: all. */
export function pvcBackupCommand(
  terminal: Terminal,
  names: readonly string[],
  flags: StackFlags,
): Promise<ExitCode> {
  const isIn = (pvc: string, name: string): boolean => `${pvc}/`.startsWith(`${name}/`);
  return withPvcs(terminal, flags, async (work) => {
    await requireBucket(work);
    const results = await backUpPvcs(
      work,
      ({ metadata }) => names.length === 0 || names.some((name) => isIn(pvcTitle(metadata), name)),
    );
    const pvcs = results?.flatMap((one) => one.pvcs) ?? [];
    const missing = reportPvcBackups(terminal, results ?? []);
    const unmatched = names.filter((name) => !pvcs.some((pvc) => isIn(pvc, name)));
    if (unmatched.length > 0) {
      const what = `no PVC that has a volume and is not excluded matches ${list(unmatched)}`;
      throw new CliError(what, EXIT.failed, `To list the PVCs: ${ownCommand("status")}`);
    }
    if (pvcs.length === 0) terminal.print("The cluster has no PVC to back up.");
    return missing.length > 0 ? EXIT.failed : EXIT.done;
  });
}

const UNCONFIRMED_CALL =
  "Your URL has answered, but has not confirmed the call. See whether your monitor shows it.";

export function pvcCheckCommand(
  terminal: Terminal,
  flags: StackFlags & JsonFlag,
): Promise<ExitCode> {
  return withPvcs(terminal, flags, async (work) => {
    await requireBucket(work);
    const result = await askBackupAgent(work.agents, { task: "check" }, backupCheckResult);
    const { faults, isUrlCalled, isCallConfirmed } = result;
    const findings = explainCheckFaults(faults).map(({ what, remedy }) => ({ what, remedy }));
    if (flags.json) {
      printJson(terminal, { findings, isUrlCalled, isCallConfirmed });
      return faults.length > 0 ? EXIT.findings : EXIT.done;
    }
    for (const { what, remedy } of findings) {
      terminal.print([printable(what), ...remedy.split("\n")].join("\n  "));
    }
    if (faults.length > 0) return EXIT.findings;
    terminal.print(
      "All backups are recent. The check has read a part of their data, and found no damage.",
    );
    if (isCallConfirmed) terminal.print("Your URL was called.");
    else terminal.print(isUrlCalled ? UNCONFIRMED_CALL : "This stack has no URL to call.");
    return EXIT.done;
  });
}
