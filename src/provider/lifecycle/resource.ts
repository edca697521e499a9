/**
 * The interface of every resource. Create and update use the same flow, which lifecycle.ts drives:
 * observe -> compare (pure) -> converge -> observe.
 */
import type { z } from "zod";
import type { ConfirmedLosses } from "../../contract/confirmation";
import type { ResourcePlan } from "../../contract/notices";
import type { RunSettings } from "../../contract/runSettings";
import type { PathChanges } from "../../base/diff";
import type { HostPool } from "./pool";
import type { RevealedMap, WireMap } from "../../base/wire";
import type { ReadContext } from "../../observation/connections";

/** The context of a call to a resource. */
export interface Context extends ReadContext {
  /**
   * Time limit of the resource's own work, in seconds: customTimeouts, or else `timeoutSeconds` of
   * the resource. It does not include waiting for locks, slots and limiters.
   */
  workSeconds: number;
  pool: HostPool;
  /** What the command has told this run of Pulumi. Absent: a command calls the resource itself. */
  run?: RunSettings;
  /** Inputs that are secret, also those with a secret part. Absent: none. */
  secretInputs?: readonly string[];
  /** Only in a deletion: the program has other resources, so this is not a destroy. */
  hasProgram?: boolean;
  /** The only losses that this call may cause. Absent: Pulumi runs without the CLI. */
  confirmation?: ConfirmedLosses | undefined;
  /** Only in a plan: its command asks the user about each loss, before it changes anything. */
  isAsking?: boolean;
  /** The user's project. Only `status` sets it: it reads without a plan, and records nothing. */
  project?: string;
  /** Only the command `restart` sets it: the member restarts with what its host has installed. */
  isRestart?: boolean;
}

/** A fault in the inputs of one resource: the path of the property, and the reason. */
export interface InputFault {
  property: string;
  reason: string;
}

export interface CheckedInputs {
  inputs: WireMap;
  faults: InputFault[];
  /** As `objectOf` names it. */
  object?: string;
}

/** Path of an input, or of a property in an input object: `vm.bridge`. */
export type InputPath<I> = {
  [K in keyof I & string]: K | `${K}.${keyof NonNullable<I[K]> & string}`;
}[keyof I & string];

export interface CreateOrUpdate<I, S> {
  isNew: boolean;
  inputs: I;
  observed: S | undefined;
  /** The inputs of the last update. Undefined if there are none or they cannot be parsed. */
  before: I | undefined;
}

export interface CreateOrUpdateRequest<I, S> {
  news: WireMap;
  /** The state of the last run. */
  recorded?: S | undefined;
  /** As in `CreateOrUpdate`. */
  before?: I | undefined;
  preview: boolean;
  isNew: boolean;
}

/**
 * A resource type. A resource on one host has the input `host`, a name in the provider
 * configuration. If that host is in maintenance or forgotten, lifecycle.ts does not contact it. A
 * resource that spans several hosts has no such input, and must check itself which hosts it may
 * contact.
 */
export interface ResourceDefinition<I extends object, S extends object> {
  /** The last part of the token: `microvm:index:TYPE`. */
  type: string;
  description: string;
  inputs: z.ZodObject & z.ZodType<I>;
  /** The observed state. It contains verdicts and identities, never measurements. */
  outputs: z.ZodObject & z.ZodType<S>;
  /** Inputs that are always secret. Others are secret if the program marks them. */
  secretInputs?: readonly (keyof I & string)[];
  /** Outputs that are always secret: Pulumi encrypts them in the state and hides them in diffs. */
  secretOutputs?: readonly (keyof S & string)[];
  /**
   * Default time limit for the work of a create, update or delete, in seconds. customTimeouts
   * override it.
   */
  timeoutSeconds: number;
  id(inputs: I): string;
  /** Inputs that cannot change, each with a remedy. Resources are never replaced. */
  immutable: Readonly<Partial<Record<keyof I & string, ImmutableRemedy>>>;
  /**
   * The previous name of the resource, as at the end of its URN. Undefined if it was not renamed.
   * Pure.
   */
  formerName?(inputs: I): string | undefined;
  /**
   * The name that belongs to recorded inputs, as at the end of the URN. `refresh --run-program`
   * stores the new URN of a rename with the old inputs, before any `up` makes the rename. Pure.
   */
  recordedName?(recorded: I): string;
  /**
   * Whether this immutable input may differ because of a rename or a move. Other values may be
   * unknown. Pure.
   */
  isRenamed?(property: string, news: RevealedMap, olds: RevealedMap): boolean;
  /**
   * A failed update leaves the recorded inputs as they were, because the next one needs to know
   * what has changed since the last success. Absent: the new inputs are recorded.
   */
  keepsInputs?: true;
  /** Faults of combinations of inputs, or of changes from the previous inputs. */
  check?(inputs: I, previous: I | undefined): InputFault[];
  /**
   * Inputs that affect only how a change is applied. Alone they cause no diff. With another change
   * they are part of the diff.
   */
  incidental?: readonly InputPath<I>[];
  /**
   * Inputs without effect in this state, for example because another resource applies them. A
   * change of only these inputs causes no diff. `before`: see `refuse`. Pure.
   */
  settled?(inputs: I, state: S, before: I | undefined): readonly (keyof I & string)[];
  /** Inputs that are also outputs with the same name. A difference between them is drift. */
  mirrored: readonly (keyof I & keyof S & string)[];
  /**
   * Outputs after an update that was skipped because the host is closed. They are drift, so that
   * the next run with the host makes the change. Absent: the old outputs are drift already.
   */
  skipped?: Partial<S>;
  /** Paths of other outputs that show drift. Pure. */
  drift(inputs: I, state: S): string[];
  /**
   * Predicts the outputs after an update. UNKNOWN marks outputs that a preview cannot know. Pure.
   */
  predict(inputs: I, state: S | undefined): WireMap;
  /**
   * Explains a change in one line for the log of the preview. Undefined if the property diff is
   * sufficient. Changes nothing. The line must not contain inputs that can be secret.
   */
  explain?(
    context: Context,
    change: CreateOrUpdate<I, S>,
  ): Promise<string | undefined> | string | undefined;
  /**
   * The same information for programs: the effect of the creation or update on the machine. Absent
   * if there is never an effect. Undefined if `explain` has sent it. Must not contain inputs that
   * can be secret. Pure.
   */
  plan?(inputs: I, observed: S | undefined, before: I | undefined): ResourcePlan | undefined;
  /**
   * The resource is observed through the Kubernetes API. If the API does not answer, a preview
   * shows the recorded state, and an update fails.
   */
  isInCluster?: true;
  /** Whether the object is read and changed even while the site stops that API. Pure. */
  needsNoApi?(inputs: I): boolean;
  /**
   * Reads the current state. Returns undefined only if the object certainly does not exist, and
   * throws if this is unknown. Changes nothing. `before`: see `refuse`.
   */
  observe(context: Context, inputs: I, recorded: S | undefined, before?: I): Promise<S | undefined>;
  /**
   * Called if `observe` does not find an object of the state, before the object leaves the state.
   * Throws if the object may still exist. Changes nothing.
   */
  requireRecords?(context: Context, inputs: I): Promise<void>;
  /**
   * Throws if `converge` would fail, so that the preview reports blockers. Changes nothing.
   * `before`: the inputs of the last update; undefined if there are none or they cannot be parsed.
   */
  refuse?(
    context: Context,
    inputs: I,
    observed: S | undefined,
    recorded: S | undefined,
    before: I | undefined,
  ): Promise<void> | void;
  /**
   * Only in a preview, after `refuse`: throws what a script on the host or a deletion would refuse
   * by itself. It may read more than the probe. Changes nothing.
   */
  foresee?(context: Context, change: CreateOrUpdate<I, S>): Promise<void>;
  /**
   * Applies the inputs and returns the new state. Must be repeatable after an interruption at any
   * point. Throws PartialFailure if it fails after it has created something. `before`: see
   * `refuse`.
   */
  converge(
    context: Context,
    inputs: I,
    observed: S | undefined,
    recorded: S | undefined,
    before?: I,
  ): Promise<S>;
  /**
   * Whether the ownership record names this resource. Absent for resources without a record. Pure.
   */
  owned?(state: S): boolean;
  remove(context: Context, inputs: I, state: S | undefined): Promise<void>;
  /**
   * For an object on a host with `forget: true`: removes its traces on other machines, without
   * contacting that host. Absent if there are none.
   */
  forget?(context: Context, inputs: I): Promise<void>;
  /**
   * For imports: finds an existing object by its ID, and returns its state and the inputs that
   * describe it. Undefined if there is none. Changes nothing. Absent for resources that cannot be
   * imported.
   */
  find?(context: Context, id: string): Promise<{ inputs: I; state: S } | undefined>;
}

export interface CreatedResource {
  id: string;
  properties: WireMap;
}
export interface ReadResult extends CreatedResource {
  inputs: WireMap;
}

/** A resource without its type parameters, for the gRPC server. */
export interface ResourceHandler {
  type: string;
  description: string;
  inputs: z.ZodObject;
  outputs: z.ZodObject;
  /** Inputs and outputs that are always secret. */
  secrets: readonly string[];
  timeoutSeconds: number;
  isInCluster: boolean;
  /** The type and the id: `MicroVm hv1/kw1`. Undefined if the inputs are invalid or unknown. */
  objectOf(inputs: WireMap): string | undefined;
  check(news: WireMap, olds: WireMap | undefined): CheckedInputs;
  diff(
    state: WireMap,
    oldInputs: WireMap,
    news: WireMap,
    ignored: string[],
    pool?: HostPool,
  ): PathChanges;
  create(context: Context, news: WireMap, preview: boolean): Promise<CreatedResource>;
  read(
    context: Context,
    id: string,
    inputs: WireMap,
    state: WireMap,
  ): Promise<ReadResult | undefined>;
  update(
    context: Context,
    before: { state: WireMap; inputs: WireMap },
    news: WireMap,
    preview: boolean,
  ): Promise<WireMap>;
  remove(context: Context, inputs: WireMap, state: WireMap): Promise<void>;
}

/** A text, or a function of the recorded value. Use a function only for a name, never a secret. */
export type ImmutableRemedy = string | ((recorded: string) => string);
