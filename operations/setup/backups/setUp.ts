/** `pulumi-microvm backup setup`: from an address to backups that are made and checked. */
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { isAbortError } from "../../../base/process";
import { pollUntilSettled, within } from "../../../base/wait";
import { readFlux } from "../../../clients/flux/view";
import type { FluxView } from "../../../clients/flux/view";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { ownCommand } from "../../../contract/commands";
import { FLUX_NAMESPACE } from "../../../contract/gitops";
import { backupFilePaths, withClusterBackups } from "../../../site/gitops/backups";
import { backUpEverything } from "../../backups/all";
import { claimsCheckCommand } from "../../backups/claims/command";
import { upCommand } from "../../deploy/up";
import { openSiteForBaseline } from "../../ending/baseline";
import type { PlannedEffects } from "../../ending/compare";
import { openSiteAndEnd } from "../../ending/ending";
import { withStackCluster } from "../../stack/cluster";
import { withClusterApi } from "../../stack/releasedVolumes";
import { CliError, EXIT, exitCodeForError, messageWithRemedy } from "../../terminal/errors";
import type { ExitCode } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import { withFleetingSteps } from "../../terminal/terminal";
import type { Terminal } from "../../terminal/terminal";
import { describeAddedBackups, describeCommit, describeFinishedSetUp } from "./report";
import { readPingUrl } from "./secrets";
import { addBackupsToTree } from "./tree";
import type { BackupsInTree } from "./tree";

/** The cluster downloads the chart and the image of K8up. */
const APPLY_SECONDS = 900;
const PAUSE_MS = 1000;

export interface BackupSetUpFlags extends StackFlags {
  namespace?: string[];
  yes?: boolean;
}

/** Each step keeps what it finds done, so a repeated command continues. */
export async function backupSetUpCommand(
  terminal: Terminal,
  address: string | undefined,
  { namespace: named = [], yes = false, ...flags }: BackupSetUpFlags,
): Promise<ExitCode> {
  const url = readPingUrl(process.env);
  const added = await addBackupsToTree(terminal, flags, { address, named, url, provesStore: true });
  // Such a site has no cluster of its own. Each copy gets the backups with its next `copy up`.
  if (added.site.copies !== undefined) {
    terminal.print(describeAddedBackups(added, flags));
    return EXIT.done;
  }
  terminal.print(describeCommit(added));

  const again = ["backup setup", ...named.map((name) => `-n ${name}`)].join(" ");
  const before = await openSiteForBaseline(terminal, flags);
  let planned: PlannedEffects = {};
  const asStep = (effects: PlannedEffects): void => void (planned = effects);
  const steps: (() => Promise<ExitCode>)[] = [
    () => upCommand(terminal, { ...flags, yes, asStep }, []),
    () => awaitFlux(terminal, flags, added),
    () => withFleetingSteps(terminal, (brief) => backUpAndCheck(brief, flags, added)),
  ];
  for (const step of steps) {
    const code = await step().catch((error: unknown) => noteFailure(terminal, error));
    if (code === EXIT.done) continue;
    terminal.note(`The backups are not set up yet. To continue: ${ownCommand(again)}`);
    return code;
  }
  terminal.print(`\n${describeFinishedSetUp(added, flags)}`);
  const words = {
    good: `The backups of ${flags.stack} are set up.`,
    done: `The first backups of ${flags.stack} are made`,
  };
  return openSiteAndEnd(terminal, flags, { words, before, planned });
}

function noteFailure(terminal: Terminal, error: unknown): ExitCode {
  terminal.note(`error: ${isAbortError(error) ? "cancelled" : messageWithRemedy(error)}`);
  return exitCodeForError(error);
}

const readListFile = ({ tree }: BackupsInTree): string =>
  readFileSync(backupFilePaths(tree).list, "utf8");

async function backUpAndCheck(
  terminal: Terminal,
  flags: StackFlags,
  { site, namespaces, hasCheck }: BackupsInTree,
): Promise<ExitCode> {
  const cluster = withClusterBackups(site).cluster?.backup !== undefined;
  const code = await backUpEverything(terminal, flags, { cluster, claims: namespaces.length > 0 });
  return code === EXIT.done && hasCheck ? claimsCheckCommand(terminal, flags) : code;
}

/** Waits until each Kustomization of the backups has applied the commit that the root has. */
async function awaitFlux(
  terminal: Terminal,
  flags: StackFlags,
  added: BackupsInTree,
): Promise<ExitCode> {
  const names = parseAllDocuments(readListFile(added))
    .filter((one) => one.get("kind") === "Kustomization")
    .map((one) => String(one.getIn(["metadata", "name"])));
  let waiting: string[] = [];
  const progress = (): string => `waiting for Flux: ${waiting[0] ?? "it installs the backups"}`;
  await withStackCluster(terminal, flags, ({ context }) =>
    terminal.during(progress, () =>
      withClusterApi(context, "Flux", async (api) => {
        const objects = new KubeRestClient(api, context);
        const look = async (): Promise<string[]> => {
          const view = await readFlux(objects, ["Kustomization"]);
          waiting = describeUnapplied(view, added.rootName, names);
          return waiting;
        };
        const isOver = (lines: string[]): boolean =>
          lines.length === 0 || lines.some((line) => line.endsWith(SUSPENDED));
        await pollUntilSettled(
          { ...within(context, APPLY_SECONDS), pauseMs: PAUSE_MS },
          look,
          isOver,
        );
        context.signal.throwIfAborted();
        if (waiting.length === 0) return;
        const what = ["Flux has not applied the backups:", ...waiting].join("\n  ");
        throw new CliError(what, EXIT.failed, `For the remedy: ${ownCommand("status")}`);
      }),
    ),
  );
  return EXIT.done;
}

const SUSPENDED = "it is suspended";

/** One line for each of these Kustomizations that lags behind the root. Pure. */
export function describeUnapplied(
  view: FluxView,
  root: string,
  names: readonly string[],
): string[] {
  const find = (name: string) => view.get(`Kustomization ${FLUX_NAMESPACE}/${name}`);
  const revision = find(root)?.status.lastAppliedRevision;
  return names.flatMap((name) => {
    const found = find(name);
    if (found === undefined) return `${name}: it does not exist`;
    const { spec, status } = found;
    if (status.lastAppliedRevision !== "" && status.lastAppliedRevision === revision) return [];
    if (spec.suspend) return `${name}: ${SUSPENDED}`;
    const ready = status.conditions.find(({ type }) => type === "Ready");
    return `${name}: ${ready?.message ?? "it has not begun"}`;
  });
}
