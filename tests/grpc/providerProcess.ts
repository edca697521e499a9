/** Runs the real plugin executable and talks to it as the engine does: over gRPC, with a logger. */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { join } from "node:path";
import * as grpc from "@grpc/grpc-js";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";
import { Struct } from "google-protobuf/google/protobuf/struct_pb";
import { ResourceProviderClient } from "@pulumi/pulumi/proto/provider_grpc_pb";
import * as pb from "@pulumi/pulumi/proto/provider_pb";
import { Status } from "@pulumi/pulumi/proto/status_pb";
import { decodeProtobufStruct, encodeProtobufStruct } from "../../src/provider/protocol/struct";
import type { WireMap } from "../../src/base/wire";
import { waitFor } from "../../dev/support/progress";
import { startEngine } from "./engine";
import type { Engine } from "./engine";

/** Uses the SDK's message class, which must accept what the provider encodes and decodes. */
const encode = (map: WireMap): Struct => Struct.deserializeBinary(encodeProtobufStruct(map));
const decode = (struct: Struct | undefined): WireMap =>
  decodeProtobufStruct(struct?.serializeBinary() ?? new Uint8Array());

const EXECUTABLE = join(__dirname, "..", "..", "provider", "pulumi-resource-microvm");

/** Less than the time limit of a test, so that a failure shows the log. */
const LOG_SECONDS = 120;

export interface Failure {
  message: string;
  code: number;
  /** The details of an ErrorResourceInitFailed. */
  initFailed?: { id: string; properties: WireMap; inputs: WireMap; reasons: string[] };
}

export class ProviderProcess {
  /** The stack of these calls. */
  urn: (type: string) => string = urn;
  private configuration: WireMap = {};
  /** The URNs of what was checked since the last `configure`. */
  private readonly registered = new Set<string>();

  private constructor(
    readonly child: ChildProcess,
    readonly engine: Engine,
    readonly client: ResourceProviderClient,
  ) {}

  /** `given`: the engine of another provider process. Default: a new one. `cwd`: the project. */
  static async start(
    environment: Record<string, string> = {},
    given?: Engine,
    cwd?: string,
  ): Promise<ProviderProcess> {
    const engine = given ?? (await startEngine());
    const child = spawn(EXECUTABLE, [`127.0.0.1:${engine.port}`], {
      cwd,
      stdio: ["ignore", "pipe", "inherit"],
      env: { ...process.env, SSH_AUTH_SOCK: "", ...environment },
    });
    const port = await firstLine(child);
    const client = new ResourceProviderClient(
      `127.0.0.1:${port}`,
      grpc.credentials.createInsecure(),
    );
    return new ProviderProcess(child, engine, client);
  }

  get logs(): readonly string[] {
    return this.engine.logs;
  }

  /** Waits until the provider has logged a line with `text`. */
  async logged(text: string): Promise<string> {
    const find = (): string | undefined => this.logs.find((one) => one.includes(text));
    await waitFor(`a line with "${text}"`, LOG_SECONDS, () =>
      Promise.resolve(find() === undefined ? `it logged ${this.logs.join(" / ")}` : undefined),
    );
    return find() ?? "";
  }

  /** Stops only the engine. The provider must notice. */
  stopEngine(): void {
    this.engine.server.forceShutdown();
  }

  /** Resolves when the provider exits. */
  exited(): Promise<number | null> {
    if (this.child.exitCode !== null) return Promise.resolve(this.child.exitCode);
    return new Promise((resolve) => this.child.once("exit", resolve));
  }

  async stop(): Promise<void> {
    this.client.close();
    this.child.kill("SIGKILL");
    await this.exited();
    this.engine.server.forceShutdown();
  }

  configure(inputs: WireMap): Promise<pb.ConfigureResponse> {
    this.configuration = inputs;
    this.registered.clear();
    const request = new pb.ConfigureRequest();
    request.setArgs(encode(inputs));
    request.setAcceptsecrets(true);
    return call((done) => this.client.configure(request, done));
  }

  async checkConfig(news: WireMap, olds?: WireMap): Promise<WireMap> {
    const request = new pb.CheckRequest();
    request.setNews(encode(news));
    if (olds) request.setOlds(encode(olds));
    const response = await call<pb.CheckResponse>((done) => this.client.checkConfig(request, done));
    return decode(response.getInputs());
  }

  async check(type: string, news: WireMap, olds?: WireMap) {
    this.registered.add(this.urn(type));
    const request = new pb.CheckRequest();
    request.setUrn(this.urn(type));
    request.setNews(encode(news));
    if (olds) request.setOlds(encode(olds));
    const response = await call<pb.CheckResponse>((done) => this.client.check(request, done));
    const failures = response.getFailuresList().map((f) => `${f.getProperty()}: ${f.getReason()}`);
    return { inputs: decode(response.getInputs()), failures };
  }

  async diff(type: string, state: WireMap, oldInputs: WireMap, news: WireMap) {
    const request = new pb.DiffRequest();
    request.setUrn(this.urn(type));
    request.setOlds(encode(state));
    request.setOldInputs(encode(oldInputs));
    request.setNews(encode(news));
    const response = await call<pb.DiffResponse>((done) => this.client.diff(request, done));
    const changes = response
      .getDetaileddiffMap()
      .toArray()
      .map(([path, diff]) => {
        const map = response.getDetaileddiffMap().get(path) ?? new pb.PropertyDiff();
        return [path, { kind: map.getKind(), inputDiff: map.getInputdiff(), diff }] as const;
      });
    return {
      changes: Object.fromEntries(
        changes.map(([path, { kind, inputDiff }]) => [path, { kind, inputDiff }]),
      ),
      some: response.getChanges() === pb.DiffResponse.DiffChanges.DIFF_SOME,
      replaces: response.getReplacesList(),
    };
  }

  async create(type: string, inputs: WireMap, preview = false, timeoutSeconds = 0) {
    const request = new pb.CreateRequest();
    request.setUrn(this.urn(type));
    request.setProperties(encode(inputs));
    request.setPreview(preview);
    request.setTimeout(timeoutSeconds);
    const response = await call<pb.CreateResponse>((done) => this.client.create(request, done));
    return { id: response.getId(), properties: decode(response.getProperties()) };
  }

  async read(type: string, id: string, inputs: WireMap, state: WireMap) {
    const request = new pb.ReadRequest();
    request.setUrn(this.urn(type));
    request.setId(id);
    request.setInputs(encode(inputs));
    request.setProperties(encode(state));
    const response = await call<pb.ReadResponse>((done) => this.client.read(request, done));
    return {
      id: response.getId(),
      properties: decode(response.getProperties()),
      inputs: decode(response.getInputs()),
    };
  }

  async update(
    type: string,
    id: string,
    state: WireMap,
    news: WireMap,
    timeoutSeconds = 0,
    { preview = false, oldInputs }: { preview?: boolean; oldInputs?: WireMap } = {},
  ): Promise<WireMap> {
    const request = new pb.UpdateRequest();
    request.setUrn(this.urn(type));
    request.setId(id);
    request.setOlds(encode(state));
    if (oldInputs !== undefined) request.setOldInputs(encode(oldInputs));
    request.setNews(encode(news));
    request.setTimeout(timeoutSeconds);
    request.setPreview(preview);
    const response = await call<pb.UpdateResponse>((done) => this.client.update(request, done));
    return decode(response.getProperties());
  }

  /** In a later run, whose program does not have the resource. */
  async remove(type: string, id: string, inputs: WireMap, timeoutSeconds = 0): Promise<Empty> {
    if (this.registered.has(this.urn(type))) await this.configure(this.configuration);
    return this.removeNow(type, id, inputs, timeoutSeconds);
  }

  /** In a run whose program has the resource, this removes an old copy from the state. */
  removeNow(type: string, id: string, inputs: WireMap, timeoutSeconds = 0): Promise<Empty> {
    const request = new pb.DeleteRequest();
    request.setUrn(this.urn(type));
    request.setId(id);
    request.setOldInputs(encode(inputs));
    request.setProperties(encode(inputs));
    request.setTimeout(timeoutSeconds);
    return call((done) => this.client.delete(request, done));
  }

  /** The peak memory of the process in MiB. */
  peakMemoryMiB(): number {
    const status = readFileSync(`/proc/${this.child.pid ?? 0}/status`, "utf8");
    return Number(/^VmHWM:\s*(\d+) kB$/m.exec(status)?.[1]) / 1024;
  }

  async schema(): Promise<string> {
    const response = await call<pb.GetSchemaResponse>((done) =>
      this.client.getSchema(new pb.GetSchemaRequest(), done),
    );
    return response.getSchema();
  }

  cancel(): Promise<Empty> {
    return call((done) => this.client.cancel(new Empty(), done));
  }
}

export function urn(type: string): string {
  return `urn:pulumi:test::pulumi-microvm::microvm:index:${type}::x`;
}

function call<T>(
  start: (done: (error: grpc.ServiceError | null, response: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) =>
    start((error, response) => {
      if (error === null) resolve(response);
      else reject(Object.assign(new Error(error.details), { failure: failureOf(error) }));
    }),
  );
}

/** Returns the error of the call. Fails if the call succeeds. */
export async function failure(work: Promise<unknown>): Promise<Failure> {
  try {
    await work;
  } catch (error) {
    if (typeof error === "object" && error !== null && "failure" in error) {
      return asFailure(error.failure);
    }
    throw error;
  }
  throw new Error("the call succeeded");
}

function asFailure(value: unknown): Failure {
  if (isFailure(value)) return value;
  throw new Error("not a failure");
}

function isFailure(value: unknown): value is Failure {
  return typeof value === "object" && value !== null && "code" in value;
}

function failureOf(error: grpc.ServiceError): Failure {
  const raw = error.metadata.get("grpc-status-details-bin")[0];
  const base = { message: error.details, code: error.code };
  if (!(raw instanceof Buffer)) return base;
  const any = Status.deserializeBinary(raw).getDetailsList()[0];
  const detail = any?.unpack(
    (bytes) => pb.ErrorResourceInitFailed.deserializeBinary(bytes),
    "pulumirpc.ErrorResourceInitFailed",
  );
  if (detail === undefined || detail === null) return base;
  return {
    ...base,
    initFailed: {
      id: detail.getId(),
      properties: decode(detail.getProperties()),
      inputs: decode(detail.getInputs()),
      reasons: detail.getReasonsList(),
    },
  };
}

function firstLine(child: ChildProcess): Promise<string> {
  const { stdout } = child;
  if (stdout === null) throw new Error("no stdout");
  return new Promise((resolve, reject) => {
    createInterface(stdout).once("line", resolve);
    child.once("exit", (code) =>
      reject(new Error(`the provider ended with ${code ?? "a signal"}`)),
    );
  });
}
