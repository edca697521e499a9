/** Finds the object that gives a value to a HelmRelease: itself, or one of `valuesFrom`. Pure. */
import { digPath } from "../tree/json";
import type { Json } from "../tree/json";
import { isSecretAt } from "../tree/objects";
import type { ObjectContent, TreeObject } from "../tree/objects";
import { formatFault } from "./fault";
import type { Locate, FaultFormatter } from "./fault";
import type { ResolvedHelmValues } from "./values";

/** Returns a function that formats a fault of a value, with the file and line that set it. */
export function helmFaultFormatter(
  locate: Locate,
  release: TreeObject,
  content: ObjectContent,
  { values, layers }: ResolvedHelmValues,
): FaultFormatter {
  return ({ path, what, unquoted = what, remedy }) => {
    const own = ["spec", "values", ...path];
    const wanted = JSON.stringify(digPath(values, path));
    const isIt = (one: Json | undefined) => one !== undefined && JSON.stringify(one) === wanted;
    const layer = isIt(digPath(content.object, own))
      ? undefined
      : [...layers].reverse().find((one) => isIt(digPath(one.values, path)));
    const place = layer
      ? locate(layer.object, "data", layer.entry, ...(layer.isOneValue ? [] : path))
      : locate(release, ...own);
    const isSecret = layer?.isSecret ?? isSecretAt(content, ...own.slice(0, 3));
    const fault = { object: release, path, what: isSecret ? unquoted : what, remedy };
    return formatFault(() => place, fault);
  };
}
