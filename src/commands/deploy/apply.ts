/** `pulumi-microvm apply`: runs `pulumi up` if the plan has not changed since its review. */
import { ownCommand } from "../../contract/commands";
import { plural } from "../../contract/plural";
import { fetchBranchHead } from "../forge/api";
import { findStackComment, mergedPullRequest } from "../forge/comments";
import { openForge, pushOfRepeatedCiRun, readCiWorkflowRun } from "../forge/environment";
import type { CommentMarker } from "../forge/marker";
import { withJobLock } from "../lock/jobLock";
import type { JobLockFlags } from "../lock/jobLock";
import { pvcEntryKey, diffReviewedPlan } from "../plan/hash";
import type { PlanHash } from "../plan/hash";
import type { OnPulumiStart } from "../pulumi/runner";
import { urnLabel } from "../pulumi/urn";
import { withSharedLogins } from "../stack/sharedLogins";
import { CliError, EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { deploySite, isPlanEmpty, showPlan } from "./deploy";
import type { PlanConsent, WholePlan } from "./deploy";
import type { Reported } from "./preview";
import { askForConsent, askToApplyPlan } from "./questions";
import { endStoppedUp, endUp } from "./result";

export interface ApplyFlags extends JobLockFlags {
  /** The reviewed hash, instead of the one of a comment. */
  hash?: string;
  pullRequest?: number;
  account?: string;
}

/**
 * The remedy for a merged pull request without a plan that can be applied. Its preview cannot run
 * again: a repeated workflow checks out the old merge, and pull requests from forks have no
 * preview.
 */
const REVIEW =
  "Open a pull request, for example with an empty commit, and review the plan in its comment. Or " +
  `run \`${ownCommand("preview")}\` on the merged branch, and then, ` +
  `with the hash that it prints, \`${ownCommand("apply --hash HASH")}\`.`;

/** The remedy for `--hash` with the hash of another plan. */
const REVIEW_HERE =
  `Run \`${ownCommand("preview")}\` on this machine, and pass the hash that it prints. ` +
  "If the plan contains secrets, the hash in a comment is valid only with the workflow's " +
  "PULUMI_MICROVM_PLAN_KEY.";

/** The remedy if no terminal can ask. */
const PASS_HASH = `Review the plan above, and pass its hash: ${ownCommand("apply --hash HASH")}`;

/** A plan that a person has seen. */
interface Reviewed {
  hash: string;
  entries: Record<string, string>;
  /** Where it was reviewed, for messages. */
  place: string;
  /** What to do if the plan now differs. */
  remedy: string;
}

export function applyCommand(
  terminal: Terminal,
  flags: ApplyFlags,
  args: readonly string[],
): Promise<ExitCode> {
  return withJobLock(terminal, flags, (onStart) =>
    withSharedLogins(() => applyReviewed(terminal, flags, args, onStart)),
  );
}

async function applyReviewed(
  terminal: Terminal,
  flags: ApplyFlags,
  args: readonly string[],
  onStart: OnPulumiStart | undefined,
): Promise<ExitCode> {
  if (flags.hash === undefined) await refuseOutdatedRun(terminal, flags.account);
  const getConsent = async (plan: WholePlan): Promise<PlanConsent> => {
    showPlan(terminal, plan, plan.run.hash);
    return (await isReviewed(terminal, flags, plan)) ? plan.confirmation : "declined";
  };
  const deployment = { ...flags, args, command: "apply", getConsent, onStart };
  const outcome = await deploySite(terminal, deployment);
  if (outcome.state !== "deployed") return endStoppedUp(terminal, outcome);
  return endUp(terminal, { ...outcome, flags });
}

/** The hash covers each case that needs consent, so its review answers those questions too. */
async function isReviewed(terminal: Terminal, flags: ApplyFlags, now: WholePlan): Promise<boolean> {
  if (isPlanEmpty(now)) {
    terminal.note("There is nothing to review.");
    return true;
  }
  if (isReviewedHere(flags)) {
    return (await askForConsent(terminal, now)) && askToApplyPlan(terminal, now, PASS_HASH);
  }
  const reviewed = await findReview(terminal, flags, now);
  const isSame = isSamePlan(reviewed.hash, now.hash.hash);
  if (isSame) terminal.note(`The plan is the one of ${reviewed.place}.`);
  else terminal.print(differenceText(reviewed, now.hash, now));
  return isSame;
}

/** True if nothing names a reviewed plan, and no workflow runs this command. */
function isReviewedHere({ hash, pullRequest }: ApplyFlags): boolean {
  return hash === undefined && pullRequest === undefined && !process.env["GITHUB_API_URL"];
}

/** Compares two hashes. The reviewed one may be shortened, as comments show it. */
function isSamePlan(reviewed: string, now: string): boolean {
  return reviewed.length >= MIN_HASH_LENGTH && now.startsWith(reviewed);
}

const MIN_HASH_LENGTH = 12;

async function findReview(terminal: Terminal, flags: ApplyFlags, now: Reported): Promise<Reviewed> {
  if (flags.hash !== undefined) {
    return { hash: flags.hash, entries: {}, place: "--hash", remedy: REVIEW_HERE };
  }
  const forge = openForge(process.env, flags.account, terminal);
  const { commit, pullRequest: current } = readCiWorkflowRun(process.env);
  const number = flags.pullRequest ?? current ?? (await mergedPullRequest(forge, commit));
  if (number === undefined) {
    throw new CliError(
      `no merged pull request contains commit ${commit}, so nobody has reviewed this plan`,
      EXIT.notReviewed,
      "Merge a pull request, or pass the plan that you have reviewed: --hash HASH.",
    );
  }
  const found = await findStackComment(forge, number, now.stack, now.key);
  const place = `pull request ${number}`;
  if (found === undefined) {
    throw new CliError(
      `${place} has no comment of this workflow's account about ${now.stack}`,
      EXIT.notReviewed,
      REVIEW,
    );
  }
  requireUsable(found.marker, place);
  return { hash: found.marker.hash, entries: found.marker.entries, place, remedy: REVIEW };
}

/**
 * A repeated run would undo what was merged after its commit. The first run of a merge may proceed:
 * the run of a newer merge follows it, and may refuse the older changes as not reviewed.
 */
async function refuseOutdatedRun(terminal: Terminal, account: string | undefined): Promise<void> {
  const push = pushOfRepeatedCiRun(process.env);
  if (push === undefined) return;
  const { branch, commit } = push;
  const forge = openForge(process.env, account, terminal);
  if ((await fetchBranchHead(forge, branch)) === commit) return;
  throw new CliError(
    `this run is outdated: ${branch} has newer commits than ${commit}; nothing was changed`,
    EXIT.notReviewed,
    `Repeat the newest run of this workflow on ${branch} instead.`,
  );
}

function requireUsable({ isSigned, hash }: CommentMarker, place: string): void {
  // First, because a preview without secrets fails, and cannot sign its comment.
  if (hash === "") {
    throw new CliError(
      `the preview on ${place} failed, so there was no plan to review`,
      EXIT.notReviewed,
      `Fix the errors in its comment. ${REVIEW}`,
    );
  }
  if (!isSigned) {
    throw new CliError(
      `the comment on ${place} is not signed with this workflow's key`,
      EXIT.notReviewed,
      `Use the same PULUMI_MICROVM_PLAN_KEY, or passphrase, for previews and for apply. ${REVIEW}`,
    );
  }
}

function differenceText(reviewed: Reviewed, now: PlanHash, { model }: Reported): string {
  const pvcs = new Map(
    (model.claimLosses ?? []).map((one) => [pvcEntryKey(one), `the loss of the PVC ${one.name}`]),
  );
  const urns = [...model.changes.map(({ urn }) => urn), ...model.unchanged, ...pvcs.keys()];
  const { added, changed, removed, unnamed, unnamedPvcs } = diffReviewedPlan(
    reviewed.entries,
    now,
    urns,
  );
  const list = (what: string, names: string[]): string[] =>
    names.map((urn) => `  ${what}: ${pvcs.get(urn) ?? urnLabel(urn)}`);
  const gone =
    `  no longer planned: ${unnamed} of the changes in the comment, for resources that are now ` +
    "neither in the site nor in the state";
  const spared = `the loss of ${plural(unnamedPvcs, "PVC")} that the comment names`;
  const details = [
    ...list("not reviewed", added),
    ...list("changed since", changed),
    ...list("no longer planned", removed),
    ...(unnamed === 0 ? [] : [gone]),
    ...(unnamedPvcs === 0 ? [] : [`  no longer planned: ${spared}`]),
  ];
  return [
    `The plan differs from the one of ${reviewed.place}: nothing was changed.`,
    `  reviewed ${reviewed.hash}`,
    `  now      ${now.hash}`,
    ...(Object.keys(reviewed.entries).length > 0 ? details : []),
    reviewed.remedy,
  ].join("\n");
}
