/** Gives the commands in the error of a call the stack of its resource: base/advice.ts. */
import * as pb from "@pulumi/pulumi/proto/provider_pb";
import { adviseThroughEngine } from "../../base/adviceFile";
import { InitFailed, ProviderError, errorText } from "../../base/errors";
import { parseUrn } from "../../base/urn";

/** Returns a copy of the error, because the resources of several calls can share it. */
export function addStackToErrorAdvice(request: unknown, error: unknown): unknown {
  const { stack } = parseUrn(urnOf(request));
  if (stack === "") return error;
  const named = (text: string): string => adviseThroughEngine(text, { stack });
  if (error instanceof InitFailed) {
    return new InitFailed(error.id, error.properties, error.inputs, error.reasons.map(named));
  }
  const text = named(errorText(error));
  return error instanceof ProviderError ? new ProviderError(error.reason, text) : new Error(text);
}

/** Empty for a call without a resource. */
function urnOf(request: unknown): string {
  const isDecoded = typeof request === "object" && request !== null && "message" in request;
  const message = isDecoded ? request.message : undefined;
  const hasUrn =
    message instanceof pb.CheckRequest ||
    message instanceof pb.DiffRequest ||
    message instanceof pb.CreateRequest ||
    message instanceof pb.ReadRequest ||
    message instanceof pb.UpdateRequest ||
    message instanceof pb.DeleteRequest;
  return hasUrn ? message.getUrn() : "";
}
