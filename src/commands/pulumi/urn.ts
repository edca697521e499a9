/** What the URNs of a preview stand for. Pure. */
import { isUserResourceUrn, parseUrn } from "../../base/urn";
import { COMPONENT_PREFIX } from "../../contract/components";
import { OWN_TOKEN_PREFIX } from "./resources";

const NATURAL = new Intl.Collator("en", { numeric: true });

/** The engine works on resources in parallel, so only the events of one resource have an order. */
export const compareUrn = (a: { urn: string }, b: { urn: string }): number =>
  NATURAL.compare(a.urn, b.urn) || Number(a.urn > b.urn) - Number(a.urn < b.urn);

/** A resource of our provider. */
export const isOwnUrn = (urn: string): boolean => parseUrn(urn).type.startsWith(OWN_TOKEN_PREFIX);

/** A resource of the plugin `kubernetes` that the user's own program has added. */
export const isUserKubernetesUrn = (urn: string): boolean =>
  urn !== "" && parseUrn(urn).type.startsWith("kubernetes:") && isUserResourceUrn(urn);

/** A group of resources. It is nothing real. */
export const isComponentUrn = (urn: string): boolean =>
  parseUrn(urn).type.startsWith(COMPONENT_PREFIX);

/**
 * Whether this is the default provider of `command`. The engine creates it in a pass that evaluates
 * the flake, and deletes it in a pass that finds the evaluation in the cache. It has no settings
 * and changes nothing, so it is not part of a plan. Pulumi's own output omits it too. The same
 * holds for the engine's own provider `pulumi`, through which the program reads the last state.
 */
export function isHelperProviderUrn(urn: string): boolean {
  const { type, name } = parseUrn(urn);
  return /^pulumi:providers:(command|pulumi)$/.test(type) && /^default(_\d|$)/.test(name);
}

/**
 * `MicroVm kw1`, `component MicroVm kw1`. Types of other packages keep their full name. Empty for
 * no URN.
 */
export function urnLabel(urn: string): string {
  if (urn === "") return "";
  const { type, name } = parseUrn(urn);
  if (type.startsWith(OWN_TOKEN_PREFIX)) return `${type.slice(OWN_TOKEN_PREFIX.length)} ${name}`;
  return isComponentUrn(urn)
    ? `component ${type.slice(COMPONENT_PREFIX.length)} ${name}`
    : `${type} ${name}`;
}
