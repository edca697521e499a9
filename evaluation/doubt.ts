/**
 * Whether the result of the sealed copy must be compared with that of the flake itself. It must,
 * unless the flake is so simple that its code never learns where a file is. Pure.
 */
import type { Inputs } from "./identity";
import { literalsIn } from "./reach";
import type { Literal, Reach } from "./reach";
import { OF_SOME_TREES } from "./seal";
import { FETCHERS } from "./sight";

/** Besides a path, these tell of the tree: the flake, positions, and the records of modules. */
const SOURCES = new Set([
  ...["self", ...OF_SOME_TREES],
  ...["__curPos", "unsafeGetAttrPos", "__unsafeGetAttrPos"],
  ...["options", "evalModules", "extendModules"],
  ...FETCHERS,
]);

export function isInDoubt(reach: Reach, inputs: Inputs): boolean {
  // After `import`, the `imports` of a file are values like any other.
  const hasModules = (file: string): boolean =>
    literalsIn(reach, file).some(({ use }) => use === "module");
  const isSimple = ({ use, named }: Literal): boolean =>
    use === "module" || use === "read" || (use === "import" && !named.some(hasModules));
  return (
    inputs.further.length > 0 ||
    [...reach.code.values()].some(
      ({ tokens, literals }) =>
        !literals.every(isSimple) ||
        tokens.some(({ text }, i) => SOURCES.has(text) && tokens[i + 1]?.text !== "="),
    )
  );
}
