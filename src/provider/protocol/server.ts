/** Pulumi's ResourceProvider service. Decodes requests, calls lifecycle.ts, encodes responses. */
import { setMaxListeners } from "node:events";
import * as grpc from "@grpc/grpc-js";
import { Any } from "google-protobuf/google/protobuf/any_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";
import * as pb from "@pulumi/pulumi/proto/provider_pb";
import { PluginInfo } from "@pulumi/pulumi/proto/plugin_pb";
import { Status } from "@pulumi/pulumi/proto/status_pb";
import { ASK_CLUSTER_TOKEN, KEEP_FIELDS } from "../../contract/askCluster";
import { READ_PLAN_TOKEN } from "../../contract/readPlan";
import { JUDGE_RUN_TOKEN } from "../../contract/runJudge";
import { parseUrn } from "../../base/urn";
import { addStackToErrorAdvice } from "./advisedError";
import { proxyKubeDryRun, protectManagedFields } from "./askCluster";
import { checkProviderConfig, diffProviderConfig } from "./configuration";
import { readConfirmation } from "../../base/confirmation";
import { withItems } from "../../base/diff";
import type { PropertyChangeKind, PathChanges } from "../../base/diff";
import { InitFailed, ProviderError, hasReason, errorText } from "../../base/errors";
import { markLeftOutHosts } from "../lifecycle/closedHosts";
import { DestroyGuard } from "../lifecycle/destroyGuard";
import { HostPool } from "../lifecycle/pool";
import { sweepPrivateDirectories } from "../../base/privateDirectory";
import { toEngineText } from "../../base/printable";
import type { ResourceHandler, CheckedInputs, Context } from "../lifecycle/resource";
import type { EngineLog } from "../../base/log";
import * as messages from "./messages";
import { PlanKeeper } from "./planKeeper";
import { removePluginKubeconfigs } from "./pluginKubeconfigs";
import type { RegisteredResources } from "./registeredResources";
import { RESOURCES_BY_TOKEN } from "../resources";
import { RunJudge } from "./runJudge";
import type { ProviderStep } from "./runJudge";
import { pulumiPackageSchema } from "./schema";
import { faultsWithSiteKeys } from "./siteResources";
import { UnreadResources } from "./unreadResources";
import type { WireMap } from "../../base/wire";
import type { RunSettings } from "../../contract/runSettings";
import { sendDataSurvey } from "../../observation/data";
import { adviseThroughEngine } from "../../base/adviceFile";
import { parseProviderConfig } from "../../base/parseConfig";

type Handler<Request, Response> = (request: Request) => Response | Promise<Response>;

const READ_TIMEOUT_SECONDS = 120;
/** Limit for a call that makes changes. Each step of the call has its own, shorter limit. */
const MAX_CALL_SECONDS = 7 * 24 * 3600;

const FUNCTIONS = new Map([
  [ASK_CLUSTER_TOKEN, proxyKubeDryRun],
  [KEEP_FIELDS, protectManagedFields],
]);

/** The state of one provider process. */
export class ProviderServer {
  private pool: HostPool | undefined;
  private readonly plan = new PlanKeeper();
  private readonly log: EngineLog;
  private judge: RunJudge | undefined;
  private readonly unread: UnreadResources;
  private readonly cancelled = new AbortController();
  private readonly destroyGuard: DestroyGuard;

  constructor(
    log: EngineLog,
    private readonly version: string,
    private readonly registered: RegisteredResources,
    private readonly run: RunSettings,
  ) {
    this.log = this.plan.listenTo(log);
    this.unread = new UnreadResources(registered);
    this.destroyGuard = new DestroyGuard(process.cwd(), registered);
    // Every running call adds a listener.
    setMaxListeners(0, this.cancelled.signal);
  }

  service(): grpc.UntypedServiceImplementation {
    return {
      handshake: unary<pb.ProviderHandshakeRequest, pb.ProviderHandshakeResponse>(() => {
        const response = new pb.ProviderHandshakeResponse();
        response.setAcceptSecrets(true);
        response.setAcceptOutputs(false);
        response.setAcceptResources(false);
        return response;
      }),
      getPluginInfo: unary<Empty, PluginInfo>(() => {
        const info = new PluginInfo();
        info.setVersion(this.version);
        return info;
      }),
      getSchema: unary<pb.GetSchemaRequest, pb.GetSchemaResponse>(() => {
        const response = new pb.GetSchemaResponse();
        response.setSchema(pulumiPackageSchema(this.version));
        return response;
      }),
      checkConfig: unary<messages.GrpcCheckRequest, Buffer>((request) => {
        this.unread.takeOver();
        this.destroyGuard.takeOver();
        return checkResponse(checkProviderConfig(newsOf(request), oldsOf(request)));
      }),
      diffConfig: unary<messages.GrpcDiffRequest, pb.DiffResponse>((request) =>
        diffResponse(diffProviderConfig(oldInputsOf(request), newsOf(request))),
      ),
      configure: unary<messages.GrpcConfigureRequest, pb.ConfigureResponse>((request) => {
        sweepPrivateDirectories();
        const config = parseProviderConfig(request.properties("args") ?? {});
        const { leftOutHosts, lockHolder = "" } = this.run;
        this.pool = new HostPool(markLeftOutHosts(config, leftOutHosts), (host, { what }) => {
          this.log.notice({ kind: "silence", urn: "", host, what });
        });
        this.pool.clusterLock.sharedHolder = lockHolder;
        this.judge = new RunJudge(this.pool, this.log, this.cancelled.signal);
        this.registered.clear();
        this.registered.takeOverClusters();
        // With `--target`, the engine starts the plugin `kubernetes`, but checks no `ClusterApi`.
        if (config.cluster !== undefined) this.registered.addCluster(config.cluster.name);
        const response = new pb.ConfigureResponse();
        response.setAcceptsecrets(true);
        response.setSupportspreview(true);
        response.setAcceptoutputs(false);
        response.setAcceptresources(false);
        return response;
      }),
      check: unary<messages.GrpcCheckRequest, Buffer>((request) => {
        const urn = request.message.getUrn();
        const checked = resourceOf(urn).check(newsOf(request), oldsOf(request));
        this.noteCluster(urn, checked.inputs);
        this.registered.add(urn, checked.object);
        this.plan.addTarget(urn);
        const faults = faultsWithSiteKeys(urn, checked).map(({ property, reason }) => ({
          property,
          reason: adviseThroughEngine(reason, { stack: parseUrn(urn).stack }),
        }));
        return checkResponse({ ...checked, faults });
      }),
      diff: unary<messages.GrpcDiffRequest, pb.DiffResponse>((request) => this.diff(request)),
      create: unary<messages.GrpcCreateRequest, Buffer>((request) => this.create(request)),
      read: unary<messages.GrpcReadRequest, Buffer>((request) => this.read(request)),
      update: unary<messages.GrpcUpdateRequest, Buffer>((request) => this.update(request)),
      delete: unary<messages.GrpcDeleteRequest, Empty>((request) => this.remove(request)),
      invoke: unary<messages.GrpcInvokeRequest, Buffer>((request) => this.invoke(request)),
      // The engine also calls it before it ends this process.
      cancel: unary<Empty, Empty>(async () => {
        this.cancelled.abort();
        removePluginKubeconfigs(this.registered.clusters());
        await this.pool?.clusterLock.release();
        return new Empty();
      }),
      attach: unary<unknown, Empty>(() => new Empty()),
    };
  }

  /** Cancels all calls and closes the connections. */
  close(): void {
    this.cancelled.abort();
    this.pool?.close();
    removePluginKubeconfigs(this.registered.clusters());
  }

  /** A site with a `ClusterApi` uses the plugin `kubernetes`, which leaves a kubeconfig behind. */
  private noteCluster(urn: string, { caFingerprint }: WireMap): void {
    if (resourceOf(urn).type !== "ClusterApi" || typeof caFingerprint !== "string") return;
    this.registered.addCluster(caFingerprint);
  }

  private diff(request: messages.GrpcDiffRequest): pb.DiffResponse {
    const urn = request.message.getUrn();
    const resource = resourceOf(urn);
    const olds = oldInputsOf(request);
    const news = newsOf(request);
    const state = request.properties("olds") ?? {};
    const ignored = request.message.getIgnorechangesList();
    const changes = resource.diff(state, olds, news, ignored, this.pool);
    const response = diffResponse(withItems(changes, olds, news));
    if (changes.size === 0 && this.unread.needsUpdate(urn, resource, olds, this.pool)) {
      response.setChanges(pb.DiffResponse.DiffChanges.DIFF_SOME);
    }
    return response;
  }

  private async create({ message, properties }: messages.GrpcCreateRequest): Promise<Buffer> {
    const resource = resourceOf(message.getUrn());
    const context = this.context(message, resource, message.getPreview());
    const news = properties("properties") ?? {};
    const made = await this.judged(message, { op: "create", inputs: news }, () =>
      resource.create(context, news, message.getPreview()),
    );
    const response = new pb.CreateResponse();
    response.setId(made.id);
    return messages.encodeCreateResponse(response, made.properties);
  }

  private async read({ message, properties }: messages.GrpcReadRequest): Promise<Buffer> {
    const resource = resourceOf(message.getUrn());
    const context = this.context(message, resource, true);
    const inputs = properties("inputs") ?? {};
    const state = properties("properties") ?? {};
    this.noteCluster(message.getUrn(), inputs);
    await this.destroyGuard.note(context, inputs);
    const reading = resource
      .read(context, message.getId(), inputs, state)
      .catch((error: unknown) => this.unread.recordedAfter(context, resource, error));
    // The survey of an `up` comes after its changes, from the command itself.
    const survey = this.run.isPreview && sendDataSurvey(context, resource.type, inputs);
    const [found] = await Promise.all([reading, survey]);
    const response = new pb.ReadResponse();
    if (found === undefined) return messages.encodeReadResponse(response);
    response.setId(found.id);
    return messages.encodeReadResponse(response, found);
  }

  private async update(request: messages.GrpcUpdateRequest): Promise<Buffer> {
    const { message } = request;
    const resource = resourceOf(message.getUrn());
    const context = this.context(message, resource, message.getPreview());
    const before = { state: request.properties("olds") ?? {}, inputs: oldInputsOf(request) };
    const news = newsOf(request);
    const update = () => resource.update(context, before, news, message.getPreview());
    try {
      const made = await this.judged(message, { op: "update", inputs: before.inputs }, update);
      return messages.encodeUpdateResponse(made);
    } catch (error) {
      if (!(error instanceof InitFailed)) throw error;
      throw new InitFailed(message.getId(), error.properties, error.inputs, error.reasons);
    }
  }

  /**
   * The engine checks each resource of the program, and deletes such a resource only as an old copy
   * in the state: after a forced replacement, an import under another id, a change of its parent
   * without `aliases`, or a rename that the site has reverted. If that run fails, the deletion
   * comes in a later run. Both copies stand for the same object, which must stay.
   */
  private async remove({ message, properties }: messages.GrpcDeleteRequest): Promise<Empty> {
    const urn = message.getUrn();
    const inputs = properties("oldInputs") ?? {};
    const resource = resourceOf(urn);
    this.noteCluster(urn, inputs);
    if (this.registered.has(urn, resource.objectOf(inputs))) {
      this.log.warning(urn, "It was replaced in the state only. The existing object was kept.");
      return new Empty();
    }
    const context = this.context(message, resource, false);
    const state = properties("properties") ?? {};
    const hasProgram = this.registered.hasAny();
    // Our commands have compared their confirmation with the site already.
    if (!hasProgram && !context.confirmation) await this.destroyGuard.check(context, inputs);
    const remove = () => resource.remove({ ...context, hasProgram }, inputs, state);
    await (this.judge?.remove(urn, inputs, remove) ?? remove());
    return new Empty();
  }

  /** Runs a creation or an update, after the judge has seen the site as it was. */
  private judged<T>(
    request: { getUrn(): string; getPreview(): boolean },
    step: Omit<ProviderStep, "urn">,
    work: () => Promise<T>,
  ): Promise<T> {
    if (this.judge === undefined || request.getPreview()) return work();
    return this.judge.change({ ...step, urn: request.getUrn() }, work);
  }

  private async invoke({ message, properties }: messages.GrpcInvokeRequest): Promise<Buffer> {
    const token = message.getTok();
    if (token === READ_PLAN_TOKEN) return messages.encodeInvokeResponse(this.plan.take());
    const args = properties("args") ?? {};
    if (token === JUDGE_RUN_TOKEN && this.judge !== undefined) {
      return messages.encodeInvokeResponse(await this.judge.invoke(args));
    }
    const call = FUNCTIONS.get(token);
    if (call === undefined) throw new ProviderError("input", `unknown function ${token}`);
    if (this.pool === undefined) throw new Error("Configure was not called");
    const result = await call(this.pool.cluster(), this.cancelled.signal, args);
    return messages.encodeInvokeResponse(result);
  }

  private context(
    request: { getUrn(): string; getTimeout?(): number },
    resource: ResourceHandler,
    readsOnly: boolean,
  ): Context {
    if (this.pool === undefined) throw new Error("Configure was not called");
    if (!readsOnly) this.pool.isChanging = true;
    const urn = request.getUrn();
    const asked = request.getTimeout?.() ?? 0;
    const reading = asked > 0 ? asked : READ_TIMEOUT_SECONDS;
    const seconds = readsOnly ? reading : MAX_CALL_SECONDS;
    return {
      urn,
      deadline: Date.now() + seconds * 1000,
      workSeconds: asked > 0 ? asked : resource.timeoutSeconds,
      signal: this.cancelled.signal,
      status: (text) => this.log.status(urn, text),
      warn: (text) => this.log.warning(urn, text),
      pool: this.pool,
      run: this.run,
      log: this.log,
      confirmation: readsOnly ? undefined : readConfirmation(),
      isAsking: readsOnly && this.run.isPreview === true,
    };
  }
}

function resourceOf(urn: string): ResourceHandler {
  const token = parseUrn(urn).type;
  const resource = RESOURCES_BY_TOKEN.get(token);
  if (resource === undefined) throw new ProviderError("input", `unknown resource type ${token}`);
  return resource;
}

type WithNews = messages.GrpcCheckRequest | messages.GrpcDiffRequest | messages.GrpcUpdateRequest;

function newsOf(request: WithNews): WireMap {
  return request.properties("news") ?? {};
}

/** The inputs of the last update; undefined for a new resource. */
function oldsOf(request: messages.GrpcCheckRequest): WireMap | undefined {
  const olds = request.properties("olds");
  return olds === undefined || Object.keys(olds).length === 0 ? undefined : olds;
}

function oldInputsOf(request: messages.GrpcDiffRequest | messages.GrpcUpdateRequest): WireMap {
  return request.properties("oldInputs") ?? request.properties("olds") ?? {};
}

function checkResponse(checked: CheckedInputs): Buffer {
  const response = new pb.CheckResponse();
  for (const { property, reason } of checked.faults) {
    const failure = new pb.CheckFailure();
    failure.setProperty(toEngineText(property));
    failure.setReason(toEngineText(reason));
    response.addFailures(failure);
  }
  return messages.encodeCheckResponse(response, checked.inputs);
}

const KINDS: Record<PropertyChangeKind, pb.PropertyDiff.Kind> = {
  add: pb.PropertyDiff.Kind.ADD,
  delete: pb.PropertyDiff.Kind.DELETE,
  update: pb.PropertyDiff.Kind.UPDATE,
};

function diffResponse(changes: PathChanges): pb.DiffResponse {
  const response = new pb.DiffResponse();
  const { DIFF_NONE, DIFF_SOME } = pb.DiffResponse.DiffChanges;
  response.setChanges(changes.size === 0 ? DIFF_NONE : DIFF_SOME);
  response.setHasdetaileddiff(true);
  for (const [path, change] of changes) {
    const diff = new pb.PropertyDiff();
    diff.setKind(KINDS[change.kind]);
    diff.setInputdiff(change.inputDiff);
    response.getDetaileddiffMap().set(path, diff);
    response.addDiffs(path.split(/[.[]/)[0] ?? path);
  }
  return response;
}

/** Makes a unary handler from an async function. Errors become gRPC statuses. */
function unary<Request, Response>(
  handler: Handler<Request, Response>,
): grpc.handleUnaryCall<Request, Response> {
  return (call, callback) => {
    Promise.resolve()
      .then(() => handler(call.request))
      .then(
        (response) => callback(null, response),
        (error: unknown) => callback(statusOf(addStackToErrorAdvice(call.request, error))),
      );
  };
}

function statusOf(error: unknown): grpc.ServiceError {
  const code = hasReason(error, "cancelled") ? grpc.status.CANCELLED : grpc.status.UNKNOWN;
  const details = toEngineText(errorText(error));
  const metadata = new grpc.Metadata();
  if (error instanceof InitFailed) addInitFailed(metadata, code, error);
  return Object.assign(new Error(details), { code, details, metadata });
}

/** Adds the google.rpc.Status that the engine reads (sdk/go rpcerror). */
function addInitFailed(metadata: grpc.Metadata, code: number, error: InitFailed): void {
  const detail = new pb.ErrorResourceInitFailed();
  detail.setId(error.id);
  detail.setReasonsList(error.reasons.map(toEngineText));
  const any = new Any();
  const bytes = messages.encodeInitFailedError(detail, error.properties, error.inputs);
  any.pack(bytes, "pulumirpc.ErrorResourceInitFailed");
  const status = new Status();
  status.setCode(code);
  status.setMessage(toEngineText(error.message));
  status.addDetails(any);
  metadata.add("grpc-status-details-bin", Buffer.from(status.serializeBinary()));
}
