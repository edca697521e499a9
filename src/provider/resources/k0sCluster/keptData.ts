/**
 * The preview of a cluster that is not in the state. Its members may have data from before a
 * `destroy`. `up` finds that in the running guests, so a preview reads the images of the others.
 */
import { K0S_DATA_DIRECTORY, isController } from "../../../contract/names";
import { list } from "../../../contract/plural";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { printable } from "../../../base/printable";
import { parseK0sFacts } from "../../../clients/host/facts/k0sFacts";
import { controllerMembers, nameList, quorumSize } from "../../../clients/k0s/members";
import type { Context } from "../../lifecycle/resource";
import { isResumableK0sStop } from "../member/data";
import { readK0sMember } from "../member/view";
import type { ClusterView, ControllerState, MemberInputs } from "../member/view";
import { requireConsentToNewCluster } from "../../../backups/provider";
import { reportClusterPlan, describeResume } from "./plan";
import type { Report } from "./plan";
import { refuseUnfitClusterData } from "./refusals";

interface Kept extends ControllerState {
  /** It has an image, whose content is unknown. */
  isUnread?: boolean;
}

/** Reads the data of k0s from the guest of a member, or else from its image. */
export async function readKeptK0sData(
  context: Context,
  { dataVolumes }: Pick<Inputs, "dataVolumes">,
  [name, member]: [string, MemberInputs],
): Promise<Kept> {
  const seen = await readK0sMember(context, name, member);
  const volume = dataVolumes?.[name];
  const isOff = seen.absence === "no VM" || seen.absence === "stopped" || seen.absence === "no k0s";
  if (!isOff || volume === undefined) return seen;
  const host = context.pool.get(member.host);
  if (!(await host.read(context)).images.has(volume.image)) return seen;
  const role = isController(member.role) ? "controller" : "worker";
  // The image of a running guest lacks its latest writes.
  const lines = await (seen.absence === "no k0s"
    ? context.pool
        .guest(member.host, { name, address: member.address })
        .ask(context, "image-k0s", { image: "", directory: K0S_DATA_DIRECTORY, role })
    : host.ask(context, "image-k0s", { ...volume, role }));
  const k0s = parseK0sFacts(lines.map((line) => line.split("\t").map(printable)));
  return { ...seen, k0s, isUnread: k0s === undefined };
}

/** Says whether `up` creates the cluster or resumes it. Throws if `up` would refuse the data. */
export async function previewCreateOrResume(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
): Promise<Report | undefined> {
  const members = Object.entries(wanted.members);
  const all = await Promise.all(members.map((member) => readKeptK0sData(context, wanted, member)));
  const kept = all.filter(({ k0s }) => k0s?.hasData === true);
  refuseUnfitClusterData(context, wanted, controllerMembers(kept));
  const unread = nameList(controllerMembers(all).filter(({ isUnread }) => isUnread));
  if (controllerMembers(kept).length > 0) {
    const isKnown = kept.some(
      ({ name, k0s }) => name === view.founder || k0s?.record !== undefined,
    );
    if (!isKnown && wanted.caFingerprint === undefined) {
      context.log.warning(
        context.urn,
        `The up fails: no stack has recorded the cluster on ${list(nameList(kept))}.\n` +
          "  To take it over, set cluster.caFingerprint to the value that the up prints.",
      );
    }
    // A member that has left the cluster joins again.
    const resuming = kept.filter(
      ({ k0s }) => k0s?.stopped === undefined || isResumableK0sStop(k0s.stopped),
    );
    return describeResume(wanted, nameList(resuming), remarkOnQuorum(all, resuming));
  }
  if (unread.length > 0) {
    const remark = `The volume of ${list(unread)} was not read. A cluster on it resumes.`;
    return reportClusterPlan(wanted, view, undefined, remark);
  }
  if (kept.length > 0 && wanted.caFingerprint === undefined) {
    // Only a warning: the remedy needs the guests, which this `up` starts.
    context.log.warning(
      context.urn,
      `The up fails: data of a previous cluster is on ${list(nameList(kept))}, but on no ` +
        "controller.\n  Bring the volumes of the controllers back. For a new cluster, move " +
        "/var/lib/k0s of these workers to another place when they run, and run up.",
    );
  }
  // With a stated CA, the up creates only the VMs for a restore.
  if (wanted.caFingerprint === undefined) await requireConsentToNewCluster(context, wanted);
  return reportClusterPlan(wanted, view, undefined);
}

function remarkOnQuorum(all: readonly Kept[], resuming: readonly Kept[]): string {
  if (controllerMembers(resuming).length >= quorumSize(controllerMembers(all).length)) return "";
  return "The cluster resumes only if more than half of its previous controllers have their data.";
}
