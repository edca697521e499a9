/** The operations on an image, and their parameters. */
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { openRecord } from "../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { untilInTime, withLimit } from "../shared/turn";
import { BYTES_PER_MIB, keyOf } from "./state";
import type { FormerVolume, Inputs, State } from "./state";
import { stackField } from "../vm/rename";

export function parametersOf(
  wanted: Inputs,
  urn: string,
  recorded: State | undefined,
  { former, wipe }: { former?: FormerVolume | undefined; wipe?: string | undefined } = {},
): Record<string, string> {
  const word = wipe !== undefined && { wipe };
  return {
    adopt: former?.key ?? "",
    stack: stackField(urn),
    known: recorded === undefined ? "no" : "yes",
    key: keyOf(wanted),
    vm: wanted.vm,
    image: wanted.image,
    bytes: String(wanted.sizeMiB * BYTES_PER_MIB),
    fs: wanted.fsType,
    label: wanted.label,
    on_delete: wanted.onDelete,
    wipe: wanted.wipe ?? "",
    record: openRecord(urn, {
      image: wanted.image,
      fsType: wanted.fsType,
      label: wanted.label,
      onDelete: wanted.onDelete,
      ...word,
    }),
  };
}

/**
 * Runs an operation on an image. The number of parallel operations is limited, because they may
 * take hours and are never interrupted.
 */
export function onImages(
  context: Context,
  wanted: Inputs,
  name: string,
  parameters: Record<string, string>,
): Promise<HostFacts> {
  const { host, machineId } = wanted;
  const operation = { script: name, machineId, parameters, seconds: context.workSeconds };
  return withLimit(context, context.pool.limitsOf(host).volumes, host, keyOf(wanted), () =>
    untilInTime(context, () => context.pool.get(host).operate(context, operation)),
  );
}
