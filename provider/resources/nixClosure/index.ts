/** `NixClosure`: store paths that are valid on a host and kept by GC roots. */
import { UNRECORDED, declaration } from "../../../contract/resources/nixClosure";
import type { Inputs, State } from "../../../contract/resources/nixClosure";
import { remedyOf } from "../../../contract/changes/kinds";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { makeRecord, ownership, refuseOthers } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import { knownChanges, knownPackageChanges } from "../shared/packages";
import type { Resource } from "../../lifecycle/resource";
import { bring } from "../shared/closures";
import { copyInGroup } from "../shared/deliveryGroups";
import { isFormerName, isSameMachine, keyOnHost } from "../shared/renamed";
import { withLimit } from "../shared/slots";
import { requireMachine } from "../shared/fields";

/** Time limit for the steps on the host besides the build. */
const MARGIN_SECONDS = 600;

/** If only the record exists, there are no paths, and the next update copies them again. */
function stateOf(
  facts: HostFacts,
  wanted: Inputs,
  owner: Owner,
  recorded: State | undefined,
): State | undefined {
  const name = keyOnHost(facts, "closures", wanted.name, wanted.renamedFrom, owner);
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
  const found = ownership(text, owner);
  return found === "missing" && recorded?.ownership === UNRECORDED ? UNRECORDED : found;
}

/** GC roots that are missing, or have other targets. */
function differing(state: State | undefined, wanted: Inputs): string[] {
  return Object.entries(wanted.roots)
    .filter(([key, { outPath }]) => state?.paths[key] !== outPath)
    .map(([key]) => key);
}

/** The line of a preview: `kw1: packages: ...`. The line of the VM has the effect. */
export function explainChange(
  wanted: Inputs,
  state: State | undefined,
  before: Inputs | undefined,
): string | undefined {
  const keys = differing(state, wanted);
  if (keys.length === 0) return undefined;
  if (keys.every((key) => before?.roots[key]?.outPath === wanted.roots[key]?.outPath)) {
    return `${wanted.name}: its closure is restored on ${wanted.host}`;
  }
  const packages = knownChanges(before?.packages, wanted.packages);
  return packages && `${wanted.name}: ${packages}`;
}

export const nixClosure: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 14_400,
  immutable: { host: remedyOf("move"), machineId: "This is another machine." },
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ name }) => name,
  isRenamed: (property, news, olds) =>
    property === "host" ? isSameMachine(news, olds) : isFormerName(property, news, olds),
  incidental: ["renamedFrom", "packages"],
  mirrored: [],
  id: (wanted) => `${wanted.host}/${wanted.name}`,

  drift: (wanted, state) => [
    ...differing(state, wanted).map((key) => `paths.${key}`),
    ...(["owned", UNRECORDED].includes(state.ownership) ? [] : ["ownership"]),
  ],

  predict: (wanted) => ({
    ownership: "owned",
    paths: Object.fromEntries(
      Object.entries(wanted.roots).map(([key, { outPath }]) => [key, outPath]),
    ),
  }),

  explain: (_context, { isNew, inputs, observed, before }) =>
    isNew ? undefined : explainChange(inputs, observed, before),

  plan(wanted, state, before) {
    const changes = differing(state, wanted).length > 0;
    const packages = changes ? knownPackageChanges(before?.packages, wanted.packages) : [];
    return { effect: "nothing", reason: "", packages };
  },

  async observe(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachine(facts, wanted.host, wanted.machineId);
    return stateOf(facts, wanted, context, recorded);
  },

  /** Two stacks with the same name would remove each other's GC roots. */
  async refuse(context, wanted) {
    const facts = await context.pool.get(wanted.host).read(context);
    const owned = ownership(facts.records.get(`closures/${wanted.name}`), context);
    refuseOthers(owned, `${wanted.host}: closure ${wanted.name}`);
  },

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, observed) {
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
        record: makeRecord(context.urn, {}),
        roots: Object.entries(wanted.roots)
          .map(([key, { outPath }]) => `${key} ${outPath}`)
          .join(" "),
        derivations:
          build === "host" ? keys.map((key) => wanted.roots[key]?.drvPath ?? "").join(" ") : "",
        build_seconds: String(seconds),
      },
    };
    const to = { host, name, build, seconds, machineId: wanted.machineId, key: name };
    const isCopied = await copyInGroup(context, to, missing);
    const keep = (): Promise<HostFacts> => context.pool.get(host).operate(context, operation);
    const apply = (): Promise<HostFacts> => bring(context, { ...to, isCopied }, missing, keep);
    const { builds } = context.pool.limitsOf(host);
    const facts = await (build === "host"
      ? withLimit(context, builds, host, name, apply)
      : apply());
    const state = stateOf(facts, wanted, context, undefined);
    if (state !== undefined) return state;
    throw new ProviderError("operation", `${host}: closure ${name} was not created`);
  },

  async remove(context, wanted) {
    await context.pool.get(wanted.host).operate(context, {
      script: "closure-remove",
      machineId: wanted.machineId,
      parameters: { name: wanted.name },
      seconds: MARGIN_SECONDS,
    });
  },
};
