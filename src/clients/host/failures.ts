/** Failures of a whole host affect every resource on it. The full text is reported once. */
import { parseUrn } from "../../base/urn";
import { ProviderError } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";

/** The words of a reference to the full text. */
const WORDS: Partial<Record<ErrorReason, string>> = {
  unreachable: "cannot be reached",
  "host-key": "showed another host key than the pinned one",
  authentication: "refused the login",
};

/** Refers to the resource that reported the failure, with its remedy. */
export class ReportedElsewhere extends ProviderError {}

/** The name with which the message of a connection's failure begins. */
export const machineNameInError = ({ what }: ProviderError): string | undefined =>
  /^([^\s:()]+)(?: \(|: )/.exec(what)?.[1];

export class ReportedHostFailures {
  /** Full text -> the resource that reported it as an error. */
  private readonly reported = new Map<string, string>();
  /** Full text -> the resource that has it as a warning. */
  private readonly warned = new Map<string, string>();

  /** Records that the failure is a warning of this resource, instead of an error of a read. */
  isFirstWarning(urn: string, { message }: ProviderError): boolean {
    this.reported.delete(message);
    if (this.warned.has(message)) return false;
    this.warned.set(message, urn);
    return true;
  }

  /**
   * The error for this resource: the full text, or a reference to the resource that reported it. A
   * removal does not refer to a warning, because its error has another remedy.
   */
  shorten(urn: string, error: unknown, isRemoval = false): unknown {
    if (!(error instanceof ProviderError)) return error;
    const words = WORDS[error.reason];
    const host = machineNameInError(error);
    if (words === undefined || host === undefined) return error;
    const see = (kind: string, other: string): ProviderError =>
      new ReportedElsewhere(error.reason, `${host} ${words}: see the ${kind} of ${nameOf(other)}`);
    const warned = this.warned.get(error.message);
    if (warned !== undefined && !isRemoval) return see("warning", warned);
    const first = this.reported.get(error.message);
    if (first === undefined) this.reported.set(error.message, urn);
    return first === undefined || first === urn ? error : see("error", first);
  }
}

/** `Hypervisor hv1` for its URN. */
function nameOf(urn: string): string {
  const { type, name } = parseUrn(urn);
  return `${type.split(":").pop() ?? ""} ${name}`;
}
