/**
 * Requests and responses of Pulumi's ResourceProvider service. Their properties are Structs,
 * which struct.ts decodes and encodes. The message classes of the SDK handle the other fields.
 * Field numbers: pulumi/pulumi proto/pulumi/provider.proto.
 */
import * as pb from "@pulumi/pulumi/proto/provider_pb";
import { ResourceProviderService } from "@pulumi/pulumi/proto/provider_grpc_pb";
import { ProtobufReader, ProtobufWriter, decodeProtobufStruct } from "./struct";
import type { WireMap } from "../../base/wire";

/** The Struct fields of a message: name -> field number. */
type Fields = Readonly<Record<string, number>>;

export interface DecodedGrpcRequest<M, F extends Fields> {
  /** All fields except the Structs. */
  message: M;
  /** Decodes a Struct; undefined if the request has none. */
  properties: (name: keyof F & string) => WireMap | undefined;
}

interface MessageType<M> {
  deserializeBinary(bytes: Uint8Array): M;
}
interface Message {
  serializeBinary(): Uint8Array;
}

/** Makes a decoder of requests that separates the Structs in `fields` from the other fields. */
function requestOf<M, F extends Fields>(type: MessageType<M>, fields: F) {
  const numbers = new Set(Object.values(fields));
  return (bytes: Buffer): DecodedGrpcRequest<M, F> => {
    const structs = new Map<number, Uint8Array>();
    const rest: Uint8Array[] = [];
    const reader = new ProtobufReader(bytes);
    while (reader.at < bytes.length) {
      const start = reader.at;
      const tag = reader.varint();
      const number = tag >>> 3;
      if (numbers.has(number)) {
        const end = reader.end();
        structs.set(number, bytes.subarray(reader.at, end));
        reader.at = end;
      } else {
        reader.skip(tag);
        rest.push(bytes.subarray(start, reader.at));
      }
    }
    return {
      message: type.deserializeBinary(Buffer.concat(rest)),
      properties: (name) => {
        const struct = structs.get(fields[name] ?? 0);
        return struct && decodeProtobufStruct(struct);
      },
    };
  };
}

/** Encodes a message: Structs by field number, and the other fields. */
function responseOf(message: Message, structs: Readonly<Record<number, WireMap>>): Buffer {
  const writer = new ProtobufWriter();
  for (const [number, map] of Object.entries(structs)) {
    writer.message((Number(number) << 3) | 2, () => writer.struct(map));
  }
  return Buffer.concat([message.serializeBinary(), writer.written()]);
}

const checkRequest = requestOf(pb.CheckRequest, { olds: 2, news: 3 });
const diffRequest = requestOf(pb.DiffRequest, { olds: 3, news: 4, oldInputs: 6 });
const configureRequest = requestOf(pb.ConfigureRequest, { args: 2 });
const createRequest = requestOf(pb.CreateRequest, { properties: 2 });
const readRequest = requestOf(pb.ReadRequest, { properties: 3, inputs: 4 });
const updateRequest = requestOf(pb.UpdateRequest, { olds: 3, news: 4, oldInputs: 8 });
const deleteRequest = requestOf(pb.DeleteRequest, { properties: 3, oldInputs: 5 });
const invokeRequest = requestOf(pb.InvokeRequest, { args: 2 });
export type GrpcInvokeRequest = ReturnType<typeof invokeRequest>;
export type GrpcCheckRequest = ReturnType<typeof checkRequest>;
export type GrpcDiffRequest = ReturnType<typeof diffRequest>;
export type GrpcConfigureRequest = ReturnType<typeof configureRequest>;
export type GrpcCreateRequest = ReturnType<typeof createRequest>;
export type GrpcReadRequest = ReturnType<typeof readRequest>;
export type GrpcUpdateRequest = ReturnType<typeof updateRequest>;
export type GrpcDeleteRequest = ReturnType<typeof deleteRequest>;

export const encodeCheckResponse = (message: pb.CheckResponse, inputs: WireMap): Buffer =>
  responseOf(message, { 1: inputs });
export const encodeCreateResponse = (message: pb.CreateResponse, properties: WireMap): Buffer =>
  responseOf(message, { 2: properties });
/** Without `found`, the response says that the resource does not exist any more. */
export const encodeReadResponse = (
  message: pb.ReadResponse,
  found?: { properties: WireMap; inputs: WireMap },
): Buffer =>
  responseOf(message, found === undefined ? {} : { 2: found.properties, 3: found.inputs });
export const encodeUpdateResponse = (properties: WireMap): Buffer =>
  responseOf(new pb.UpdateResponse(), { 1: properties });
export const encodeInvokeResponse = (result: WireMap): Buffer =>
  responseOf(new pb.InvokeResponse(), { 1: result });
export const encodeInitFailedError = (
  message: pb.ErrorResourceInitFailed,
  properties: WireMap,
  inputs: WireMap,
): Buffer => responseOf(message, { 2: properties, 4: inputs });

/** A method whose request has Structs. */
function receiving<M extends object, R>(method: M, requestDeserialize: (bytes: Buffer) => R) {
  return { ...method, requestDeserialize };
}

/** A method whose response is one of the encoded responses above. */
function answering<M extends object>(method: M) {
  return { ...method, responseSerialize: (bytes: Buffer): Buffer => bytes };
}

const methods = ResourceProviderService;
export const PROVIDER_GRPC_SERVICE = {
  ...methods,
  checkConfig: answering(receiving(methods.checkConfig, checkRequest)),
  diffConfig: receiving(methods.diffConfig, diffRequest),
  configure: receiving(methods.configure, configureRequest),
  check: answering(receiving(methods.check, checkRequest)),
  diff: receiving(methods.diff, diffRequest),
  create: answering(receiving(methods.create, createRequest)),
  read: answering(receiving(methods.read, readRequest)),
  update: answering(receiving(methods.update, updateRequest)),
  invoke: answering(receiving(methods.invoke, invokeRequest)),
  delete: receiving(methods.delete, deleteRequest),
};
