/** What the URNs of a preview stand for. Pure. */
import { parseUrn } from "../../base/urn";
import { COMPONENTS } from "../../contract/components";

const OWN = "microvm:index:";

const NATURAL = new Intl.Collator("en", { numeric: true });

/** The engine works on resources in parallel, so only the events of one resource have an order. */
export const byUrn = (a: { urn: string }, b: { urn: string }): number =>
  NATURAL.compare(a.urn, b.urn) || Number(a.urn > b.urn) - Number(a.urn < b.urn);

/** A resource of our provider. */
export const isOwn = (urn: string): boolean => parseUrn(urn).type.startsWith(OWN);

/** A group of resources. It is nothing real. */
export const isComponent = (urn: string): boolean => parseUrn(urn).type.startsWith(COMPONENTS);

/**
 * Whether this is the default provider of `command`. The engine creates it in a pass that evaluates
 * the flake, and deletes it in a pass that finds the evaluation in the cache. It has no settings
 * and changes nothing, so it is not part of a plan. Pulumi's own output omits it too. The same
 * holds for the engine's own provider `pulumi`, through which the program reads the last state.
 */
export function isEvaluator(urn: string): boolean {
  const { type, name } = parseUrn(urn);
  return /^pulumi:providers:(command|pulumi)$/.test(type) && /^default(_\d|$)/.test(name);
}

/**
 * `MicroVm kw1`, `component MicroVm kw1`. Types of other packages keep their full name. Empty for
 * no URN.
 */
export function shortName(urn: string): string {
  if (urn === "") return "";
  const { type, name } = parseUrn(urn);
  if (type.startsWith(OWN)) return `${type.slice(OWN.length)} ${name}`;
  return isComponent(urn)
    ? `component ${type.slice(COMPONENTS.length)} ${name}`
    : `${type} ${name}`;
}
