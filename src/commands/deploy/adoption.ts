/**
 * Lets one run take over the user's own objects in the cluster, which a lost or older state lacks.
 *
 * The plugin `kubernetes` fails to create an object that exists. It has a setting against that, but
 * the setting must not stay: after the rename of a resource, the new resource would take the object
 * over, and the removal of the old one would delete it.
 */
import { shellWord } from "../../base/shell";
import { parseUrn } from "../../base/urn";
import { UNKNOWN_VALUE_MARKER } from "../../base/wire";
import { ownCommand, pulumiCommand } from "../../contract/commands";
import { CHARTS_NOT_RENDERED } from "../../contract/components";
import { NOTHING_CONFIRMED } from "../../contract/confirmation";
import { isJsonMap } from "../../contract/json";
import { runPulumiUp } from "../pulumi/engine";
import type { RunSettings } from "../../contract/runSettings";
import { listPlannedSteps, parseEngineEvents } from "../pulumi/events";
import { isUserKubernetesUrn, urnLabel } from "../pulumi/urn";
import { CliError, EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** What the plan of the run has. */
interface AdoptingPlan {
  events: string;
  leftOut: readonly string[];
}

/**
 * Runs a preview and its `up` with that setting, and then removes it from the state. `work` must
 * pass its plan to `check` before it applies it.
 */
export async function withObjectAdoption(
  terminal: Terminal,
  run: StackFlags & { args: readonly string[] },
  work: (settings: RunSettings, check: (plan: AdoptingPlan) => void) => Promise<ExitCode>,
): Promise<ExitCode> {
  let plan: AdoptingPlan = { events: "", leftOut: [] };
  const code = await work({ adoptsObjects: true }, (made) => {
    refuseDeletionOfAdopted(made.events);
    plan = made;
  });
  if (code === EXIT.done) await resetProvider(terminal, run, plan);
  return code;
}

/** Throws if a new resource may stand for the same object as one that the plan deletes. */
function refuseDeletionOfAdopted(events: string): void {
  const objects = listPlannedSteps(events)
    .filter(({ urn }) => isUserKubernetesUrn(urn))
    .map(({ op, urn, old, new: wanted }) => {
      const { kind, metadata }: Record<string, unknown> = (wanted ?? old)?.inputs ?? {};
      // A component, or an object whose name is secret or unknown, can be any object.
      const name = isJsonMap(metadata) ? metadata["name"] : undefined;
      const isKnown = typeof name === "string" && name !== UNKNOWN_VALUE_MARKER;
      return { op, urn, key: isKnown ? `${String(kind)} ${name}` : undefined };
    });
  const created = objects.filter(({ op }) => op === "create");
  const isUnrendered = parseEngineEvents(events).some(({ diagnosticEvent }) =>
    diagnosticEvent?.message.includes(CHARTS_NOT_RENDERED),
  );
  for (const { urn, key } of objects.filter(({ op }) => op === "delete")) {
    if (isUnrendered) throw unrenderedError(urn);
    const twin = created.find((one) => key === undefined || [undefined, key].includes(one.key));
    if (twin === undefined) continue;
    throw new CliError(
      `the deletion of ${urnLabel(urn)} may delete what ${urnLabel(twin.urn)} takes over; ` +
        "nothing was changed",
      EXIT.blocked,
      "Remove it from the state, which keeps its object. Then repeat this command: " +
        pulumiCommand("state delete", shellWord(urn)),
    );
  }
}

const unrenderedError = (urn: string): CliError =>
  new CliError(
    "without the API, the preview cannot render your charts and manifests, so the deletion of " +
      `${urnLabel(urn)} may delete what they take over; nothing was changed`,
    EXIT.blocked,
    `Bring the API back with ${ownCommand("up")}, without --take-over. Or remove the resource ` +
      "from the state, which keeps its object. Then repeat this command: " +
      pulumiCommand("state delete", shellWord(urn)),
  );

/** Only for an empty preview: any later run removes the setting before it creates an object. */
async function resetProvider(
  terminal: Terminal,
  { directory, stack, args }: StackFlags & { args: readonly string[] },
  { events, leftOut }: AdoptingPlan,
): Promise<void> {
  const provider = listPlannedSteps(events).find(({ urn }) => isUserProviderUrn(urn));
  if (provider === undefined) return;
  const targeted = [...args, "--refresh=false", `--target=${provider.urn}`];
  const options = { directory, stack, args: targeted, leftOut, confirmation: NOTHING_CONFIRMED };
  const { exitCode } = await terminal.during("ending the takeover", () =>
    runPulumiUp(options, () => Promise.resolve()),
  );
  if (exitCode !== 0)
    terminal.note(`The next up updates the provider ${parseUrn(provider.urn).name}.`);
}

const isUserProviderUrn = (urn: string): boolean =>
  urn.endsWith(":components:Site$pulumi:providers:kubernetes::cluster");
