/** The types of all resources. The program imports no schema: it would build them at each start. */
import type { z } from "zod";
import type { RESOURCE_DECLARATIONS } from "./declarations";

type Declarations = typeof RESOURCE_DECLARATIONS;

/** The last part of a token: `microvm:index:TYPE`. */
export type ResourceType = keyof Declarations;

export type ResourceInputs<T extends ResourceType> = z.output<Declarations[T]["inputs"]>;
export type ResourceOutputs<T extends ResourceType> = z.output<Declarations[T]["outputs"]>;
