/** Options of resources that several components use. Pure. */
import type { CustomResourceOptions, ResourceOptions } from "./pulumi";

/**
 * The alias with which Pulumi adopts the state of the old name. A URN contains the types of the
 * parents but not their names, so a component and each of its children need one.
 */
export function renameAliases(
  renamedFrom: string | undefined,
  suffix = "",
): Pick<ResourceOptions, "aliases"> {
  return renamedFrom === undefined ? {} : { aliases: [{ name: `${renamedFrom}${suffix}` }] };
}

/**
 * `import: true` in the site: the resource takes over the existing object. Changes that would
 * disturb a running VM are not applied.
 */
export function importOptions(
  isImport: boolean,
  id: string,
  ignoreChanges: string[],
): Pick<CustomResourceOptions, "import" | "ignoreChanges"> {
  return isImport ? { import: id, ignoreChanges } : {};
}

/** Sets `protect`, or else leaves it to the parent. */
export function protectOption(isProtected: boolean): Pick<ResourceOptions, "protect"> {
  return isProtected ? { protect: true } : {};
}

/** The same time limit for each listed kind of change. */
export function timeoutOptions(
  seconds: number,
  ...changes: ("create" | "update" | "delete")[]
): Pick<CustomResourceOptions, "customTimeouts"> {
  return {
    customTimeouts: Object.fromEntries(changes.map((change) => [change, `${seconds}s`])),
  };
}
