/** What `init` proposes for a site with `copies`. Pure. */
import { basename } from "node:path";
import { addTargetToCommands } from "../../../base/advice";
import { shellWord } from "../../../base/shell";
import { ownProjectCommand } from "../../../contract/commands";
import { temporaryStackName } from "../../contract/stackNames";
import type { SiteModel } from "../../../site/model";
import { numbersUpTo } from "../../../site/vm/count";
import { imageCacheProposal } from "./imageCache";
import { indentLines } from "../../../commands/setup/init/indent";
import type { RecipeSteps, SiteRecipe } from "../../../commands/setup/init/recipeTypes";
import { FEW_SERVICE_ADDRESSES } from "../../../commands/setup/init/serviceRange";

/** The comments of a new site file, by key. */
export const RECIPE_KEY_COMMENTS = {
  copies:
    "Numbered temporary clusters. The addresses below are those of number 1. Each further one\n" +
    " adds addressStep. For more VMs or clusters, make sure that their addresses are free.",
};

export const isTemporaryWorkflow = (path: string): boolean => /\/(copy|sweep)\.yml$/.test(path);

export const temporaryRecipe = (count: number): SiteRecipe => ({
  stackCount: count,
  furtherStacks: (of) => numbersUpTo(count).map((number) => temporaryStackName({ of, number })),
  spreadWith: (addressStep) => ({ count, addressStep }),
  widerSteps: (vms, services) => widerSteps(count, vms, services),
  siteKeys: (spread) => ({ copies: { ...spread, lifetime: "8h" } }),
  // A temporary cluster need not survive the failure of a host.
  controllerCounts: [1],
  serviceAddressCount: FEW_SERVICE_ADDRESSES,
  // They cannot share one port.
  canForwardPorts: false,
  // Each one appends its number. The name of the project stays free for a permanent stack.
  takenClusterNames: (preferred, onHosts) => [
    ...preferred,
    ...onHosts.map((name) => name.replace(/-\d+$/, "")),
  ],
  borrowsApps: true,
  hasWorkflow: isTemporaryWorkflow,
  family: "temporary",
  texts: {
    inEachStack: count > 1 ? `, in each of ${count} temporary clusters` : "",
    fewerStacks: count > 1 && "Fewer temporary clusters need less.",
    addressesHeading: "Each temporary cluster has these VMs, with these addresses:",
    forEachStack: (step) => ` for each of ${count} temporary clusters, ${step} apart`,
  },
  nextSteps,
});

/**
 * The values of `addressStep` that leave room beside the VMs of a temporary cluster, the largest
 * first.
 */
function widerSteps(count: number, vms: number, services: number): number[] {
  const roomy = count * ROOMY_STEP <= MAX_SPREAD ? ROOMY_STEP : 0;
  const steps = [Math.max(roomy, vms + services), vms + services, vms + Math.min(1, services)];
  return [...new Set(steps)].filter((step) => step > vms);
}

/** Leaves addresses for more VMs, because another step later would move those of all clusters. */
const ROOMY_STEP = 10;
const MAX_SPREAD = 100;

function nextSteps(model: SiteModel, stack: string, keyFile: string | undefined): RecipeSteps {
  const copy = addTargetToCommands(ownProjectCommand(`--stack ${stack} copy`), {});
  const nodes = `kubectl --kubeconfig kubeconfig-${basename(stack)}-1 get nodes`;
  const notes = [
    keyFile &&
      "The temporary clusters have their own age key. Encrypt their secrets also for:\n" +
        indentLines([`age-keygen -y ${shellWord(keyFile)}`]),
    "For a cluster in each pull request with the label `cluster`, put your tests into the " +
      `workflow copy.yml, and set the forge's variable COPIES_STACK to ${stack}.`,
    imageCacheProposal(model),
  ];
  return {
    notes: notes.filter((note) => note !== undefined),
    commands: [`${copy} up first`, ...(model.cluster ? [nodes] : []), `${copy} down first`],
  };
}
