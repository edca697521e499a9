/** The traits of a site with `copies`, and of each of its temporary clusters. Pure. */
import { z } from "zod";
import { ownCommand, ownProjectCommand, pulumiCommand } from "../../contract/commands";
import type { SiteModel } from "../../site/model";
import type { Issue } from "../../site/parse/issues";
import type { SiteTraits } from "../../site/traitTypes";

/** The keys of a model from which its traits follow. */
export type SiteKind = Pick<SiteModel, "copy" | "copies">;

export function temporaryTraits({ copy, copies }: SiteKind): SiteTraits {
  const isPattern = copy === undefined;
  const count = isPattern ? (copies?.count ?? 1) : 1;
  return {
    hasMachines: !isPattern,
    isRecoverable: false,
    followsBranch: isPattern,
    renamesVms: !isPattern,
    spread: isPattern ? copies : undefined,
    furtherAddresses: Object.values(copies?.addresses ?? {}),
    inEachStackText: count > 1 ? ` in each of ${count} temporary clusters` : "",
    recoveryRefusal: {
      what: "a temporary cluster cannot be recovered; make a new one",
      remedy: `See: ${ownCommand("copy --help")}`,
    },
    findDeployRefusal: (stack) => (isPattern ? patternIssue(stack) : undefined),
  };
}

function patternIssue(stack: string): Issue {
  const what = `this site deploys only temporary clusters, such as ${stack}-1, and not ${stack}`;
  const remedy =
    `run: ${ownProjectCommand(`copy up HOLDER --stack ${stack}`)}. ` +
    `If ${stack} is a permanent stack, ` +
    "move the key copies to a site file with another name and other addresses";
  return { path: ["copies"], code: "inconsistent", what, remedy };
}

const ofHost = z.object({
  type: z.literal("microvm:index:Hypervisor"),
  outputs: z.object({ copyOf: z.string().optional() }),
});

/** An issue if a permanent stack would become a temporary cluster, or the reverse. */
export function findStackKindChange(
  model: SiteKind,
  stack: string,
  resources: readonly unknown[],
): Issue | undefined {
  const hosts = resources.flatMap((one) => ofHost.safeParse(one).data?.outputs ?? []);
  const other = hosts.find(({ copyOf }) => copyOf !== model.copy?.of);
  if (other === undefined) return undefined;
  const kind = (of?: string): string =>
    of === undefined ? "a permanent stack" : `a temporary cluster of ${of}`;
  const before = kind(other.copyOf);
  const now = kind(model.copy?.of);
  const what = `${stack} was deployed as ${before}, and cannot become ${now}`;
  const remedy =
    other.copyOf === undefined
      ? `restore its own site file, such as stacks/${stack}.yaml`
      : `restore its site, or erase it first: ${pulumiCommand("destroy", "", stack)}`;
  return { path: ["copies"], code: "inconsistent", what, remedy };
}
