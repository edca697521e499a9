/** Implements Pulumi's methods (check, diff, create, read, update, delete) for all resources. */
import type { z } from "zod";
import type { PathChanges } from "../../base/diff";
import { InitFailed, ResourceReadFailed, PartialFailure, ProviderError } from "../../base/errors";
import { isUnanswered, errorText } from "../../base/errors";
import { asOwner } from "../../base/ownership";
import { siteUrnPrefix } from "../../contract/components";
import { checkInputSchema, checkImmutableInputs, isMoved } from "./inputChecks";
import {
  isHostOffLimits,
  isHostForgotten,
  forgottenResourceNote,
  withForgetRemedy,
  skippedChangeNotice,
  refuseIfClosed,
} from "./closedHosts";
import { requireConfirmation } from "./confirmed";
import { ReportedElsewhere } from "../../clients/host/failures";
import type {
  ResourceHandler,
  CreateOrUpdate,
  CreateOrUpdateRequest,
  CheckedInputs,
  Context,
  ReadResult,
  CreatedResource,
  ResourceDefinition,
} from "./resource";
import { diffResource } from "./resourceDiff";
import type { HostPool } from "./pool";
import { isBlockedOnApi, guardAgainstStoppedApi } from "./stoppedApi";
import { ResourceValueCodec } from "./resourceValues";
import { containsSecret, containsUnknown, toPropertyMap } from "../../base/wire";
import type { WireMap } from "../../base/wire";

const LOOK_AGAIN_MS = 20_000;

export function withPulumiLifecycle<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
): ResourceHandler {
  return new Lifecycle(guardAgainstStoppedApi(resource));
}

class Lifecycle<I extends object, S extends object> implements ResourceHandler {
  readonly type: string;
  readonly description: string;
  readonly inputs: z.ZodObject;
  readonly outputs: z.ZodObject;
  readonly secrets: readonly string[];
  readonly timeoutSeconds: number;
  readonly isInCluster: boolean;
  private readonly values: ResourceValueCodec<I, S>;

  constructor(private readonly resource: ResourceDefinition<I, S>) {
    this.type = resource.type;
    this.description = resource.description;
    this.inputs = resource.inputs;
    this.outputs = resource.outputs;
    this.timeoutSeconds = resource.timeoutSeconds;
    this.isInCluster = resource.isInCluster === true;
    this.values = new ResourceValueCodec(resource);
    this.secrets = this.values.secrets;
  }

  objectOf(inputs: WireMap): string | undefined {
    const parsed = this.values.recordedInputs.parseIfValid(inputs);
    return parsed && this.nameObject(parsed);
  }

  check(news: WireMap, olds: WireMap | undefined): CheckedInputs {
    const { resource, values } = this;
    const checked = checkInputSchema(resource.inputs, news);
    const faults = [...checked.faults, ...checkImmutableInputs(resource, checked.inputs, olds)];
    const inputs = values.markSecrets(checked.inputs);
    if (faults.length > 0 || containsUnknown(inputs)) return { inputs, faults };
    const wanted = values.parse(inputs);
    if (resource.check !== undefined) {
      const before = olds === undefined ? undefined : values.recordedInputs.parseIfValid(olds);
      faults.push(...resource.check(wanted, before));
    }
    return { inputs, faults, object: this.nameObject(wanted) };
  }

  diff(
    state: WireMap,
    oldInputs: WireMap,
    news: WireMap,
    ignored: string[],
    pool?: HostPool,
  ): PathChanges {
    const { resource, values } = this;
    const changes = diffResource(resource, values, { state, oldInputs, news, ignored });
    const isDrift = changes.size > 0 && [...changes.values()].every(({ inputDiff }) => !inputDiff);
    if (!isDrift || pool === undefined || containsUnknown(news)) return changes;
    // Drift waits until the API is back. Its update would be refused, and with it the stop.
    if (isBlockedOnApi({ pool }, resource, values.parse(news))) changes.clear();
    return changes;
  }

  async create(context: Context, news: WireMap, preview: boolean): Promise<CreatedResource> {
    refuseIfClosed(context, news, "created");
    const properties = await reporting(context, news, () =>
      this.apply(context, { news, preview, isNew: true }),
    );
    return { id: preview ? "" : this.resource.id(this.values.parse(news)), properties };
  }

  async read(
    context: Context,
    id: string,
    inputs: WireMap,
    state: WireMap,
  ): Promise<ReadResult | undefined> {
    if (Object.keys(inputs).length === 0) return this.importObject(context, id);
    const unchanged = this.values.markSecrets(state);
    if (isHostOffLimits(context, inputs)) return { id, inputs, properties: unchanged };
    try {
      const wanted = this.values.recordedInputs.parse(context.urn, inputs);
      const owner = this.asRecordedOwner(context, wanted);
      const observed = await this.locate(owner, wanted, state);
      if (observed === undefined) return undefined;
      return { id, inputs, properties: this.values.outputs(inputs, observed) };
    } catch (error) {
      // An unreadable object may still exist: the recorded state stays, and the engine warns.
      const reason = errorText(reported(context, inputs, error));
      throw new ResourceReadFailed({ id, properties: unchanged, inputs }, reason, error);
    }
  }

  async update(
    context: Context,
    before: { state: WireMap; inputs: WireMap },
    news: WireMap,
    preview: boolean,
  ): Promise<WireMap> {
    const { resource, values } = this;
    if (isHostOffLimits(context, news)) {
      if (isMoved(before.inputs, news, Object.keys(resource.immutable))) {
        refuseIfClosed(context, news, news["movedFrom"] === undefined ? "renamed" : "moved");
      }
      if (preview) context.log.notice(skippedChangeNotice(context, news));
      return values.markSecrets({ ...before.state, ...toPropertyMap(resource.skipped ?? {}) });
    }
    const request = {
      news,
      recorded: values.parseState(before.state),
      before: values.recordedInputs.parseIfValid(before.inputs),
      preview,
      isNew: false,
    };
    return reporting(context, news, () =>
      this.apply(context, request).catch((error: unknown) => {
        const isShown = preview && resource.isInCluster === true && isUnanswered(error);
        if (!isShown || context.signal.aborted) throw error;
        return this.previewUnseen(context, news, before.state, error);
      }),
    );
  }

  async remove(context: Context, inputs: WireMap, state: WireMap): Promise<void> {
    const { resource, values } = this;
    await reporting(context, inputs, () => Promise.resolve(requireConfirmation(context)));
    if (isHostForgotten(context, inputs)) {
      await reporting(context, inputs, async () => {
        if (resource.forget === undefined) return;
        const wanted = values.recordedInputs.parse(context.urn, inputs);
        await resource.forget(this.asRecordedOwner(context, wanted), wanted);
      });
      context.log.info(context.urn, forgottenResourceNote(resource.type, inputs, context.urn));
      return;
    }
    refuseIfClosed(context, inputs, "removed");
    await withForgetRemedy(inputs, async () => {
      try {
        const wanted = values.recordedInputs.parse(context.urn, inputs);
        const owner = this.asRecordedOwner(context, wanted);
        if (resource.requireRecords !== undefined) await this.locate(owner, wanted, state);
        await resource.remove(owner, wanted, values.parseState(state));
      } catch (error) {
        throw reported(context, inputs, error, true);
      }
    });
  }

  private nameObject(inputs: I): string {
    return `${this.type} ${this.resource.id(inputs)}`;
  }

  /** Only for recorded inputs. In new inputs, the name can belong to another resource. */
  private asRecordedOwner(context: Context, recorded: I): Context {
    const { resource } = this;
    return asOwner(context, resource.formerName?.(recorded) ?? resource.recordedName?.(recorded));
  }

  /** The flow of a creation and an update: observe, refuse, then preview or converge. */
  private async apply(
    caller: Context,
    { news, recorded, before, preview, isNew }: CreateOrUpdateRequest<I, S>,
  ): Promise<WireMap> {
    const { resource, values } = this;
    if (containsUnknown(news)) return values.predicted(news, undefined);
    const inputs = values.parse(news);
    const secretInputs = Object.keys(news).filter((key) => containsSecret(news[key]));
    const context = { ...asOwner(caller, resource.formerName?.(inputs)), secretInputs };
    const observed = await resource.observe(context, inputs, recorded, before);
    await resource.refuse?.(context, inputs, observed, recorded, before);
    if (preview) {
      await resource.foresee?.(context, { isNew, inputs, observed, before });
      await this.report(context, { isNew, inputs, observed, before });
      return values.predicted(news, observed);
    }
    try {
      const state = await resource.converge(context, inputs, observed, recorded, before);
      return values.outputs(news, state);
    } catch (error) {
      if (!isNew && resource.keepsInputs === true) throw error;
      const live =
        error instanceof PartialFailure
          ? error.live
          : await this.lookAgain(context, inputs, recorded, isNew);
      if (live === undefined) throw error;
      const properties = values.outputs(news, live);
      notify(context, news, error instanceof PartialFailure ? error.failure : error);
      throw new InitFailed(resource.id(inputs), properties, news, [errorText(error)]);
    }
  }

  /**
   * Reports a change in a preview: one line for people, and the plan for programs. A Site prints
   * the lines of its resources together.
   */
  private async report(context: Context, change: CreateOrUpdate<I, S>): Promise<void> {
    const { urn, log } = context;
    const text = await this.resource.explain?.(context, change);
    if (text !== undefined) {
      if (siteUrnPrefix(urn) === undefined) log.info(urn, text);
      else log.notice({ kind: "explanation", urn, text });
    }
    const plan = this.resource.plan?.(change.inputs, change.observed, change.before);
    if (plan !== undefined) log.notice({ kind: "plan", urn, ...plan });
  }

  /** Previews an update while the cluster does not answer. Logs one warning about it. */
  private previewUnseen(context: Context, news: WireMap, state: WireMap, error: unknown): WireMap {
    const failure = reported(context, news, error);
    if (!(failure instanceof ReportedElsewhere)) {
      const shown = "This preview shows the recorded state. An up fails unless the API comes back.";
      context.log.warning(context.urn, `${errorText(failure)}\n  ${shown}`);
    }
    return this.values.predicted(news, this.values.parseState(state));
  }

  /**
   * Reads the state after a failed update. Undefined if there is no object that belongs to the
   * resource. The next run continues from this state, so it has what only the state knows. The host
   * goes on with a cancelled creation, so that is recorded too.
   */
  private async lookAgain(
    context: Context,
    inputs: I,
    recorded: S | undefined,
    isNew: boolean,
  ): Promise<S | undefined> {
    const { resource } = this;
    if (resource.owned === undefined || (context.signal.aborted && !isNew)) return undefined;
    const { signal } = new AbortController();
    const call = { ...context, signal, deadline: Date.now() + LOOK_AGAIN_MS };
    const state = await resource.observe(call, inputs, recorded).catch(() => undefined);
    return state !== undefined && resource.owned(state) ? state : undefined;
  }

  /** The live state of a recorded object. Undefined only if the object is certainly gone. */
  private async locate(context: Context, inputs: I, state: WireMap): Promise<S | undefined> {
    const observed = await this.resource.observe(context, inputs, this.values.parseState(state));
    if (observed === undefined) await this.resource.requireRecords?.(context, inputs);
    return observed;
  }

  /** A read without inputs is an import. */
  private async importObject(context: Context, id: string): Promise<ReadResult | undefined> {
    const { resource, values } = this;
    if (resource.find === undefined) {
      throw new ProviderError(
        "input",
        `${id}: a ${resource.type} cannot be imported`,
        "Remove the import: the next up creates it.",
      );
    }
    const found = await resource.find(context, id);
    if (found === undefined) return undefined;
    const inputs = values.markSecrets(toPropertyMap(found.inputs));
    const properties = values.outputs(inputs, found.state);
    return { id: resource.id(found.inputs), inputs, properties };
  }
}

/** The work of a call. Its failure is reported. */
async function reporting<T>(context: Context, inputs: WireMap, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw reported(context, inputs, error);
  }
}

/** The error as the engine shows it. */
function reported(context: Context, inputs: WireMap, error: unknown, isRemoval = false): unknown {
  notify(context, inputs, error);
  return context.pool.failures.shorten(context.urn, error, isRemoval);
}

/** The notice has the error in full, with its cause. */
function notify(context: Context, { host }: WireMap, error: unknown): void {
  if (error instanceof ProviderError) {
    const { reason: cause, what, remedy, place } = error;
    const name = place ?? (typeof host === "string" ? host : "");
    const notice = { kind: "failure", urn: context.urn, host: name, cause, what } as const;
    context.log.notice({ ...notice, ...(remedy !== undefined && { remedy }) });
  }
}
