/** Finds the addresses of a tree that are the same in all copies of a site. Pure. */
import { addressOf, canonical, isIp } from "../../../contract/ip";
import { BLOCKS_SETTING } from "../../../contract/loadBalancer";
import type { TreeObject } from "../../tree/objects";
import type { Facts, Placed } from "../facts";

/** `${NAME}`, or `${NAME:=DEFAULT}`. */
const VARIABLE = /\$\{(\w+)([^}]*)\}/g;

const addressesIn = (text: string): string[] =>
  (text.match(/[\da-f.:]+/gi) ?? []).filter(isIp).map(canonical);

/** Whether the subject has the first address of `text` in each copy, if there are several. */
export function isInAllCopies({ sources = [] }: Placed, text: string, facts: Facts): boolean {
  const [first = ""] = addressOf(text).split("-");
  if ((facts.copies?.count ?? 1) < 2) return false;
  return sources.some((one) => addressesIn(commonText(one, facts)).includes(canonical(first)));
}

/** The object without the variables that have another value in each copy. */
function commonText({ made }: TreeObject, { copies, cluster, vms }: Facts): string {
  const own = [
    ...Object.values(copies?.addresses ?? {}),
    ...(cluster.loadBalancer?.range ?? []),
    ...vms.map(({ ip }) => ip),
  ];
  return JSON.stringify(made?.printed ?? {}).replace(VARIABLE, (_, name: string, rest: string) => {
    const value = made?.variables.get(name)?.value || rest.replace(/^:?[=-]/, "");
    const differs =
      ["COPY", BLOCKS_SETTING].includes(name) ||
      addressesIn(value).some((address) => own.includes(address));
    // The mark keeps the text around the variable from being an address.
    return differs && made?.variables.has(name) === true ? "....." : value;
  });
}
