/** Warns of Secrets that the user has forgotten to encrypt. `GitSeed` refuses to push new ones. */
import { resolve } from "node:path";
import { decodeUtfText } from "../base/utfText";
import { SopsCoverage, decidesSopsCoverage, isSopsConfig } from "../clients/sops/plainSecrets";
import type { FileWithText } from "../clients/sops/plainSecrets";
import { unlessThrown } from "../contract/errors";
import { withRemedyBelow } from "../contract/faults";
import type { ArtifactFile } from "./tree/artifact";
import type { GitCheckout } from "./tree/checkout";

/** Looks at the whole checkout, because a push also sends the files that Flux does not read. */
export function plainSecretWarnings(checkout: GitCheckout): string[] {
  if (!checkout.list().some(({ origin }) => isSopsConfig(origin))) return [];
  const absolute = ({ origin }: ArtifactFile): string => resolve(checkout.root, origin);
  const read = (isWanted: (path: string) => boolean): FileWithText[] =>
    checkout
      .list()
      .filter((file) => isWanted(absolute(file)))
      .filter((file) => unlessThrown(file.read) !== undefined)
      .map((file) => ({ path: absolute(file), text: decodeUtfText(file.read()) }));
  const coverage = new SopsCoverage(read(decidesSopsCoverage));
  return read((path) => coverage.covers(path))
    .flatMap((file) => coverage.check(file))
    .map(({ what, remedy }) =>
      withRemedyBelow(`${what}. If it is pushed already, also change its values.`, remedy),
    );
}
