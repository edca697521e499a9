/** Converts between the engine's property maps and the typed values of a resource. Pure. */
import { RecordedInputs } from "./recordedInputs";
import type { Resource } from "./resource";
import {
  UNKNOWN,
  containsUnknown,
  known,
  markLike,
  pick,
  reveal,
  toMap,
  withSecrets,
} from "../../base/wire";
import type { ValueMap } from "../../base/wire";

export class ResourceValues<I extends object, S extends object> {
  readonly recordedInputs: RecordedInputs<I>;
  /** Inputs and outputs that are always secret. */
  readonly secrets: readonly string[];
  private readonly outputNames: readonly string[];

  constructor(private readonly resource: Resource<I, S>) {
    this.recordedInputs = new RecordedInputs(resource.type, resource.inputs);
    this.secrets = [...(resource.secretInputs ?? []), ...(resource.secretOutputs ?? [])];
    this.outputNames = Object.keys(resource.outputs.shape);
  }

  /** Parses inputs that were checked and have no unknown values. */
  parse(map: ValueMap): I {
    return this.resource.inputs.parse(reveal(map));
  }

  /** Undefined if the current schema rejects the state. */
  parseState(map: ValueMap): S | undefined {
    const state = reveal(pick(map, this.outputNames));
    const parsed = this.resource.outputs.safeParse(state);
    if (parsed.success) return parsed.data;
    // The state of an interrupted run may contain unknown values.
    return this.resource.outputs.safeParse(known(state)).data;
  }

  markSecrets(map: ValueMap): ValueMap {
    return withSecrets(map, this.secrets);
  }

  /** The outputs: the inputs, overridden by the observed state. Secrets stay secret. */
  outputs(inputs: ValueMap, state: object): ValueMap {
    const merged: ValueMap = { ...inputs };
    for (const [key, value] of Object.entries(toMap(state))) {
      merged[key] = markLike(value, inputs[key]);
    }
    return this.markSecrets(merged);
  }

  /** Predicts the outputs of a creation or an update, for previews. */
  predicted(news: ValueMap, state: S | undefined): ValueMap {
    if (!containsUnknown(news)) {
      return this.outputs(news, this.resource.predict(this.parse(news), state));
    }
    const unknown = Object.fromEntries(this.outputNames.map((key) => [key, UNKNOWN]));
    return this.markSecrets({ ...unknown, ...(state && toMap(state)), ...news });
  }
}
