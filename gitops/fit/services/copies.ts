/** Finds the addresses of a tree that are the same in all copies of a site. Pure. */
import { ipOfCidr, canonicalIp, isIp } from "../../../contract/ip";
import { IP_POOL_SETTING } from "../../../contract/loadBalancer";
import type { TreeObject } from "../../tree/objects";
import type { FitFacts, Placed } from "../facts";

/** `${NAME}`, or `${NAME:=DEFAULT}`. */
const VARIABLE = /\$\{(\w+)([^}]*)\}/g;

const addressesIn = (text: string): string[] =>
  (text.match(/[\da-f.:]+/gi) ?? []).filter(isIp).map(canonicalIp);

/** Whether the subject has the first address of `text` in each copy, if there are several. */
export function isInAllCopies({ sources = [] }: Placed, text: string, facts: FitFacts): boolean {
  const [first = ""] = ipOfCidr(text).split("-");
  if ((facts.copies?.count ?? 1) < 2) return false;
  return sources.some((one) => addressesIn(commonText(one, facts)).includes(canonicalIp(first)));
}

/** The object without the variables that have another value in each copy. */
function commonText({ made }: TreeObject, { copies, cluster, vms }: FitFacts): string {
  const own = [
    ...Object.values(copies?.addresses ?? {}),
    ...(cluster.loadBalancer?.range ?? []),
    ...vms.map(({ ip }) => ip),
  ];
  return JSON.stringify(made?.printed ?? {}).replace(VARIABLE, (_, name: string, rest: string) => {
    const value = made?.variables.get(name)?.value || rest.replace(/^:?[=-]/, "");
    const differs =
      ["COPY", IP_POOL_SETTING].includes(name) ||
      addressesIn(value).some((address) => own.includes(address));
    // The mark keeps the text around the variable from being an address.
    return differs && made?.variables.has(name) === true ? "....." : value;
  });
}
