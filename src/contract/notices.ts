/**
 * Notices: what the provider tells the program `pulumi-microvm` beside what it tells the engine, so
 * that no message for people has to be parsed. The provider appends them to the file that the
 * environment names, one JSON object per line. Pure.
 */
import { z } from "zod";
import { planBasisSchema } from "./confirmation";
import { questionSchema } from "./consent";
import { pvcLossSchema } from "./deletedPvcs";
import { fluxPlanSchema } from "./fluxPlan";
import { fromJson, isJsonMap } from "./json";

/** The environment variable with the path of the file. Unset: no notices. */
export const NOTICES_FILE_ENV = "PULUMI_MICROVM_NOTICES";

/**
 * What an update does to a machine, in the words of contract/changes/effects.ts:
 * - `nothing`: it keeps running as it is; records, links or limits change.
 * - `nextStart`: what is new holds from the machine's next start.
 * - `live`: it gets a new system while it runs.
 * - `k0sRestart`: the same, and k0s restarts on this member of the cluster.
 * - `start`, `stop`, `restart`: of a VM.
 * - `reboot`: of a hypervisor.
 */
export const PLAN_EFFECTS = [
  "nothing",
  "nextStart",
  "live",
  "k0sRestart",
  "start",
  "stop",
  "restart",
  "reboot",
] as const;
export type PlanEffect = (typeof PLAN_EFFECTS)[number];

/** A package whose version changes. A version is absent where the package is. */
const packageChange = z.object({
  name: z.string(),
  from: z.string().exactOptional(),
  to: z.string().exactOptional(),
});
export type PackageChange = z.infer<typeof packageChange>;

/** What a planned update or creation of one resource does. */
const resourcePlan = z.object({
  effect: z.enum(PLAN_EFFECTS),
  /** Why, for people. Empty for `nothing`. */
  reason: z.string(),
  /** Empty if nothing changes, or if the flake does not state packages. */
  packages: z.array(packageChange),
});
export type ResourcePlan = z.infer<typeof resourcePlan>;

/** What happens to members of the k0s cluster, in its order. */
export const CLUSTER_ACTIONS = [
  "found",
  "resume",
  "join",
  "change",
  "leave",
  "remove",
  "stop",
  "start",
] as const;
export type ClusterAction = (typeof CLUSTER_ACTIONS)[number];

const clusterStep = z.object({
  action: z.enum(CLUSTER_ACTIONS),
  /** Several are done side by side. */
  names: z.array(z.string()),
  /** `kc2 joins`, with the quorum before and after. */
  text: z.string(),
  /** What blocks the step, with remedies. What follows a blocked step is not planned. */
  blockers: z.array(z.string()),
});
export type ClusterStep = z.infer<typeof clusterStep>;

/** What a planned update does to the cluster. */
const clusterPlan = z.object({
  name: z.string(),
  steps: z.array(clusterStep),
  /** Why the API can be unavailable meanwhile. Empty: it stays available. */
  interruption: z.string(),
  /**
   * Why the members could not be read. The plan then uses the recorded members. Empty if they were
   * read.
   */
  unread: z.string(),
  /** What the plan does not say of its steps. May be empty. */
  remark: z.string(),
});
export type ClusterPlan = z.infer<typeof clusterPlan>;

/** A Service whose address a node announces, or an app. */
const serviceOutage = z.object({
  /** NAMESPACE/NAME. */
  name: z.string(),
  /** When it can be unreachable, and why: `while kc1 restarts (...)`. Empty: it stays reachable. */
  occasions: z.array(z.string()),
});
export type ServiceOutage = z.infer<typeof serviceOutage>;

const outageLists = {
  services: z.array(serviceOutage),
  /** The apps whose pods cannot move meanwhile. Absent: none. */
  apps: z.array(serviceOutage).optional(),
};

/** What is on the host already: nothing, an object that is kept, or an image that is erased. */
const hostLeftoverKind = z.enum(["nothing", "kept", "erased"]);
export type HostLeftoverKind = z.infer<typeof hostLeftoverKind>;

const notice = <Kind extends string, Fields extends z.ZodRawShape>(kind: Kind, fields: Fields) =>
  z.object({ kind: z.literal(kind), urn: z.string(), ...fields });

const providerNotice = z.discriminatedUnion("kind", [
  notice("plan", {
    ...resourcePlan.shape,
    /** The step makes, finishes or undoes the move of its VM. */
    isMove: z.literal(true).exactOptional(),
  }),
  // What a resource of a Site will do, for people: `explain` of the resource.
  notice("explanation", { text: z.string() }),
  notice("cluster", clusterPlan.shape),
  notice("flux", fluxPlanSchema.shape),
  // The Services that a resource makes unreachable when it takes members of the cluster down.
  notice("services", outageLists),
  // The same for a member that the cluster's plan has, in case the run takes only some of its
  // steps.
  notice("memberAlone", outageLists),
  // A PVC that is being deleted, and whose pod the resource ends.
  notice("claimLoss", { loss: pvcLossSchema }),
  // What the host has of a VM or a volume that is new to the state, or of a volume with `wipe`.
  notice("found", { found: hostLeftoverKind }),
  // A call of the engine failed. The engine shows the same as text.
  notice("failure", {
    /** What failed to answer: the hypervisor of the resource, or `cluster NAME`. */
    host: z.string(),
    /** One of the causes in base/errors.ts. */
    cause: z.string(),
    what: z.string(),
    remedy: z.string().exactOptional(),
  }),
  // The first attempt to connect to a hypervisor has failed. The provider may try again.
  notice("silence", { host: z.string(), what: z.string() }),
  // A step needs the user's consent.
  notice("question", questionSchema.shape),
  // The identity of the image that the deletion of a volume removes.
  notice("image", { identity: z.string() }),
  // A part of what the program has based its plan on.
  notice("basis", planBasisSchema.shape),
  // The preview goes on, so that a draft can be reviewed, but an `up` would fail.
  notice("refusal", { what: z.string() }),
  // This warning of a resource is about a fault: it threatens data or the cluster.
  notice("fault", { text: z.string() }),
  notice("survey", { survey: z.custom<object>(isJsonMap) }),
]);

/** A notice as the provider and the program write it. */
export type ProviderNotice = z.input<typeof providerNotice>;

/** Stands for a line that is no valid notice. The line itself may have secrets. */
interface UnreadableNotice {
  kind: "unreadable";
  /** Which one, in words: `a notice of the kind "plan"`. */
  what: string;
}
type ReadNotice = z.output<typeof providerNotice> | UnreadableNotice;
export type Notice<Kind> = Extract<ReadNotice, { kind: Kind }>;

const KINDS: readonly string[] = providerNotice.options.map(({ shape }) => shape.kind.value);

function parseNoticeLine(line: string): ReadNotice[] {
  const known = fromJson(providerNotice, line);
  if (known !== undefined) return [known];
  const kind = fromJson(z.object({ kind: z.string() }), line)?.kind;
  if (kind === undefined) return [{ kind: "unreadable", what: "a notice" }];
  const isOfNewerProvider = !KINDS.includes(kind);
  return isOfNewerProvider ? [] : [{ kind: "unreadable", what: `a notice of the kind "${kind}"` }];
}

/**
 * Returns the notices of each kind in the text of the file, and ignores the new kinds of a newer
 * provider. Before you conclude anything from the absence of a notice, ask for `unreadable`.
 */
export function readNotices(
  text: string,
): <Kind extends ReadNotice["kind"]>(kind: Kind) => Notice<Kind>[] {
  const all = text.split("\n").filter(Boolean).flatMap(parseNoticeLine);
  return (kind) => all.filter((one): one is Notice<typeof kind> => one.kind === kind);
}

/** Causes of a failure after which the state of the host is unknown. */
export const UNREAD_CAUSES: readonly string[] = [
  "unreachable",
  "busy",
  "host-key",
  "authentication",
  "wrong-machine",
];
