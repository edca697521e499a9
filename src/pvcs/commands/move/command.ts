/** `pulumi-microvm pvc move`: takes local PVCs to another worker, with their data. */
import { parseUrn } from "../../../base/urn";
import { formatDirectorySize } from "../../clients/directories";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { list, plural } from "../../../contract/plural";
import { takeBaseline } from "../../../commands/ending/baseline";
import { planToAttach } from "../../../observation/judge/compare";
import { endCommand } from "../../../commands/ending/ending";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { changeNamespace, describeInterruption, describeNamespaceChange } from "../change";
import { withPvcs } from "../../../backups/commands/pvcs/command";
import { describeSettledPvc } from "../../../backups/commands/pvcs/restore";
import { refuseLosses } from "../settle";
import type { SettledPvc } from "../settle";
import { planPvcMoves } from "./plan";
import type { PvcMove } from "./plan";

export interface PvcMoveFlags extends StackFlags {
  /** The VM that gets the PVCs. */
  to: string;
  yes?: boolean;
}

export function pvcMoveCommand(
  terminal: Terminal,
  names: readonly PvcName[],
  flags: PvcMoveFlags,
): Promise<ExitCode> {
  const { to, yes = false } = flags;
  return withPvcs(terminal, flags, async (work, site) => {
    const { urn, signal } = work.call;
    const plan = await planPvcMoves(work, names, to);
    const changes = plan.changes.filter(
      ({ owed, continued }) => owed.length + continued.length > 0,
    );
    if (changes.length === 0) {
      terminal.print(`${to} has ${list(names.map(pvcTitle))} already.`);
      return EXIT.done;
    }
    const lines = [
      ...plan.moves.map(moveText),
      ...changes.flatMap(describeNamespaceChange),
      describeInterruption(changes.map(({ namespace }) => namespace)),
    ];
    terminal.note(lines.join("\n"));
    const question = `Move in the stack ${parseUrn(urn).stack}?`;
    const agrees = yes || (await askYesNo(question, "Pass --yes.", false, signal));
    if (!agrees) throw new CliError("nothing was moved", EXIT.usage);

    const before = await takeBaseline(site);
    const moved: SettledPvc[] = [];
    for (const one of changes) moved.push(...(await changeNamespace(work, one, refuseLosses)));
    for (const line of moved.flatMap(describeSettledPvc)) terminal.print(line);
    const done = `${plural(moved.length, "PVC")} ${moved.length === 1 ? "has" : "have"} moved`;
    const words = { good: `${done}, and each app is ready.`, done };
    // Such an app cannot start until the user has changed it.
    const hasWaited = plan.moves.some(({ unmetSelectors }) => unmetSelectors.length > 0);
    return endCommand(site, { words, planned: planToAttach(moved), hasWaited, before });
  });
}

function moveText({ claim, source, sizeKiB, unmetSelectors }: PvcMove): string {
  const size = formatDirectorySize(sizeKiB);
  const lines = [
    `${pvcTitle(claim)} moves from ${source.of.node} to ${source.node}, with ${size}.`,
    "Its present volume is released, and not erased.",
  ];
  if (unmetSelectors.length > 0) {
    lines.push(`Its app starts there only without the nodeSelector ${list(unmetSelectors)}.`);
  }
  return lines.join("\n  ");
}
