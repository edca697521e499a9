/** Converts between the engine's property maps and the typed values of a resource. Pure. */
import { z } from "zod";
import { shellQuoted } from "../../base/shell";
import { ownCommand, pulumiCommand } from "../../contract/commands";
import type { ResourceDefinition } from "./resource";
import {
  UNKNOWN_VALUE,
  containsUnknown,
  dropUnknownValues,
  copySecrecy,
  pickProperties,
  revealSecrets,
  toPropertyMap,
  toWireValue,
  markKeysSecret,
} from "../../base/wire";
import type { WireMap } from "../../base/wire";
import { parseUrn } from "../../base/urn";
import { ProviderError } from "../../base/errors";

export class ResourceValueCodec<I extends object, S extends object> {
  readonly recordedInputs: RecordedInputsParser<I>;
  /** Inputs and outputs that are always secret. */
  readonly secrets: readonly string[];
  private readonly outputNames: readonly string[];

  constructor(private readonly resource: ResourceDefinition<I, S>) {
    this.recordedInputs = new RecordedInputsParser(resource.type, resource.inputs);
    this.secrets = [...(resource.secretInputs ?? []), ...(resource.secretOutputs ?? [])];
    this.outputNames = Object.keys(resource.outputs.shape);
  }

  /** Parses inputs that were checked and have no unknown values. */
  parse(map: WireMap): I {
    return this.resource.inputs.parse(revealSecrets(map));
  }

  /** Undefined if the current schema rejects the state. */
  parseState(map: WireMap): S | undefined {
    const state = revealSecrets(pickProperties(map, this.outputNames));
    const parsed = this.resource.outputs.safeParse(state);
    if (parsed.success) return parsed.data;
    // The state of an interrupted run may contain unknown values.
    return this.resource.outputs.safeParse(dropUnknownValues(state)).data;
  }

  markSecrets(map: WireMap): WireMap {
    return markKeysSecret(map, this.secrets);
  }

  /** The outputs: the inputs, overridden by the observed state. Secrets stay secret. */
  outputs(inputs: WireMap, state: object): WireMap {
    const merged: WireMap = { ...inputs };
    for (const [key, value] of Object.entries(toPropertyMap(state))) {
      merged[key] = copySecrecy(value, inputs[key]);
    }
    return this.markSecrets(merged);
  }

  /** Predicts the outputs of a creation or an update, for previews. */
  predicted(news: WireMap, state: S | undefined): WireMap {
    if (!containsUnknown(news)) {
      return this.outputs(news, this.resource.predict(this.parse(news), state));
    }
    const unknown = Object.fromEntries(this.outputNames.map((key) => [key, UNKNOWN_VALUE]));
    return this.markSecrets({ ...unknown, ...(state && toPropertyMap(state)), ...news });
  }
}

/** Inputs that an earlier run recorded, possibly with an older schema. */
export class RecordedInputsParser<I extends object> {
  constructor(
    private readonly type: string,
    private readonly schema: z.ZodObject & z.ZodType<I>,
  ) {}

  /** Converts them to the current schema: adds defaults and drops unknown properties. */
  upgrade(map: WireMap): WireMap {
    const plain = revealSecrets(map);
    const upgraded: WireMap = {};
    for (const [name, field] of Object.entries(this.schema.shape)) {
      const value = map[name];
      const parsed = z.safeParse(field, plain[name]);
      if (parsed.success) {
        if (parsed.data !== undefined)
          upgraded[name] = copySecrecy(toWireValue(parsed.data), value);
      } else if (value !== undefined) upgraded[name] = value;
    }
    return upgraded;
  }

  /** The inputs; undefined if the current schema rejects them. */
  parseIfValid(map: WireMap): I | undefined {
    return this.schema.safeParse(revealSecrets(map)).data;
  }

  /** The inputs. Throws if the current schema rejects them. */
  parse(urn: string, map: WireMap): I {
    const parsed = this.schema.safeParse(revealSecrets(map));
    if (parsed.success) return parsed.data;
    const faults = parsed.error.issues.map(
      ({ path, message }) => `${path.map(String).join(".")}: ${message}`,
    );
    throw new ProviderError(
      "input",
      `${this.type} ${parseUrn(urn).name}: this version cannot read the recorded inputs: ` +
        faults.join("; "),
      `Run \`${ownCommand("up")}\` with the resource in the site: it records all inputs again. ` +
        `If it is gone from its host, run: ${pulumiCommand("state delete", shellQuoted(urn))}`,
    );
  }
}
