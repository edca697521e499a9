/** A resource of a state, as a command passes it to the provider's code. */
import type { WireMap } from "../../base/wire";
import type { ResourceType } from "../../contract/resources";

export interface ResourceInState {
  urn: string;
  /** Its token. */
  type: string;
  id: string;
  inputs: WireMap;
  outputs: WireMap;
  /** Its time limit for an update, from `customTimeouts`. Absent: the default of its type. */
  updateSeconds?: number;
}

export const isOfType = ({ type }: ResourceInState, wanted: ResourceType): boolean =>
  type.endsWith(`:${wanted}`);
