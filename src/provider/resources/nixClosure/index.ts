/**
 * `NixClosure`: store paths that are valid on a host and kept by GC roots.
 *
 * Closures that a host lacks at the same time share one build and one `nix copy`. Pulumi's
 * `--parallel` limits how many. If that fails, each is tried alone, so that the error names one VM.
 * With `build: host`, the derivations share the copy, and the host builds two closures at a time.
 * GC roots protect a build until its copy ends.
 */
import { UNRECORDED_OWNER, declaration } from "../../../contract/resources/nixClosure";
import type { Inputs, State } from "../../../contract/resources/nixClosure";
import { ProviderError, isUnanswered } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { makeOwnershipRecord, checkOwnership, refuseOtherOwners } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import { requireMachineId } from "../../../observation/machineId";
import { packageDiffText, diffPackageVersions } from "../shared/packages";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { deliverClosures } from "../shared/closures";
import { copyClosuresInBatch } from "../shared/deliveryGroups";
import { mayChangeHost, movedFromRemedy } from "../move/place";
import { isFormerName, recordKeyOnHost } from "../shared/renamed";
import { withLimit } from "../shared/slots";

/** Time limit for the steps on the host besides the build. */
const MARGIN_SECONDS = 600;

/** If only the record exists, there are no paths, and the next update copies them again. */
function stateOf(
  facts: HostFacts,
  wanted: Inputs,
  owner: Owner,
  recorded: State | undefined,
): State | undefined {
  const name = recordKeyOnHost(facts, "closures", wanted.name, wanted.renamedFrom, owner);
  if (facts.closures === undefined) {
    throw new ProviderError(
      "operation",
      `${wanted.host}: the host did not answer: nix-store --check-validity`,
      "Run up again. If it persists, run that command on the host.",
    );
  }
  const paths = facts.closures.get(name);
  const text = facts.records.get(`closures/${name}`);
  if (paths === undefined && text === undefined) return undefined;
  return { paths: paths ?? {}, ownership: ownershipOf(text, owner, recorded) };
}

function ownershipOf(text: string | undefined, owner: Owner, recorded: State | undefined): string {
  const found = checkOwnership(text, owner);
  return found === "missing" && recorded?.ownership === UNRECORDED_OWNER ? UNRECORDED_OWNER : found;
}

/** GC roots that are missing, or have other targets. */
function differing(state: State | undefined, wanted: Inputs): string[] {
  return Object.entries(wanted.roots)
    .filter(([key, { outPath }]) => state?.paths[key] !== outPath)
    .map(([key]) => key);
}

/** The line of a preview: `kw1: packages: ...`. The line of the VM has the effect. */
export function explainClosureChange(
  wanted: Inputs,
  state: State | undefined,
  before: Inputs | undefined,
): string | undefined {
  const keys = differing(state, wanted);
  if (keys.length === 0) return undefined;
  if (keys.every((key) => before?.roots[key]?.outPath === wanted.roots[key]?.outPath)) {
    const how = before?.machineId === wanted.machineId ? "restored on" : "copied to";
    return `${wanted.name}: its closure is ${how} ${wanted.host}`;
  }
  const packages = packageDiffText(before?.packages, wanted.packages);
  return packages && `${wanted.name}: ${packages}`;
}

async function removeClosure(context: Context, wanted: Inputs): Promise<void> {
  await context.pool.get(wanted.host).operate(context, {
    script: "closure-remove",
    machineId: wanted.machineId,
    parameters: { name: wanted.name },
    seconds: MARGIN_SECONDS,
  });
}

/**
 * Until a VM has moved, its own links keep its runner on the former host. That host may be gone if
 * the move is being undone.
 */
async function leaveFormerHost(context: Context, before: Inputs): Promise<void> {
  if (context.pool.closed(before.host) !== undefined) return;
  await removeClosure(context, before).catch((error: unknown) => {
    if (!isUnanswered(error)) throw error;
    context.log.warning(context.urn, `the GC roots of ${before.name} stay: ${error.what}`);
  });
}

export const nixClosureResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 14_400,
  immutable: { host: movedFromRemedy, machineId: "This is another machine." },
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ name }) => name,
  isRenamed: (property, news, olds) =>
    mayChangeHost(property, news, olds) ||
    (property !== "host" && isFormerName(property, news, olds)),
  incidental: ["renamedFrom", "movedFrom", "packages"],
  mirrored: [],
  id: (wanted) => `${wanted.host}/${wanted.name}`,

  drift: (wanted, state) => [
    ...differing(state, wanted).map((key) => `paths.${key}`),
    ...(["owned", UNRECORDED_OWNER].includes(state.ownership) ? [] : ["ownership"]),
  ],

  predict: (wanted) => ({
    ownership: "owned",
    paths: Object.fromEntries(
      Object.entries(wanted.roots).map(([key, { outPath }]) => [key, outPath]),
    ),
  }),

  explain: (_context, { isNew, inputs, observed, before }) =>
    isNew ? undefined : explainClosureChange(inputs, observed, before),

  plan(wanted, state, before) {
    const changes = differing(state, wanted).length > 0;
    const packages = changes ? diffPackageVersions(before?.packages, wanted.packages) : [];
    return { effect: "nothing", reason: "", packages };
  },

  async observe(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachineId(facts, wanted.host, wanted.machineId);
    return stateOf(facts, wanted, context, recorded);
  },

  /** Two stacks with the same name would remove each other's GC roots. */
  async refuse(context, wanted) {
    const facts = await context.pool.get(wanted.host).read(context);
    const owned = checkOwnership(facts.records.get(`closures/${wanted.name}`), context);
    refuseOtherOwners(owned, `${wanted.host}: closure ${wanted.name}`);
  },

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, observed, _recorded, before) {
    const keys = differing(observed, wanted);
    const missing = keys.flatMap((key) => wanted.roots[key] ?? []);
    const { host, name, build } = wanted;
    const seconds = context.workSeconds;
    const operation = {
      script: "closure-apply",
      machineId: wanted.machineId,
      seconds: seconds + MARGIN_SECONDS,
      parameters: {
        name,
        former_name: wanted.renamedFrom ?? "",
        record: makeOwnershipRecord(context.urn, {}),
        roots: Object.entries(wanted.roots)
          .map(([key, { outPath }]) => `${key} ${outPath}`)
          .join(" "),
        derivations:
          build === "host" ? keys.map((key) => wanted.roots[key]?.drvPath ?? "").join(" ") : "",
        build_seconds: String(seconds),
      },
    };
    const to = { host, name, build, seconds, machineId: wanted.machineId, key: name };
    const isCopied = await copyClosuresInBatch(context, to, missing);
    const keep = (): Promise<HostFacts> => context.pool.get(host).operate(context, operation);
    const apply = (): Promise<HostFacts> =>
      deliverClosures(context, { ...to, isCopied }, missing, keep);
    const { builds } = context.pool.limitsOf(host);
    const facts = await (build === "host"
      ? withLimit(context, builds, host, name, apply)
      : apply());
    if (before && before.machineId !== wanted.machineId) await leaveFormerHost(context, before);
    const state = stateOf(facts, wanted, context, undefined);
    if (state !== undefined) return state;
    throw new ProviderError("operation", `${host}: closure ${name} was not created`);
  },

  remove: removeClosure,
};
