/** The program requires the Node version of `engines` in package.json. npm only warns about it. */
import { OLDEST_NODE } from "../../base/version";
import * as pulumi from "../sdk/pulumi";

/** Throws a RunError if this Node is older. Pulumi runs the program with the one on PATH. */
export function requireNode(node = process.versions.node): void {
  if (Number(node.split(".")[0]) >= OLDEST_NODE) return;
  throw new pulumi.RunError(
    `Node ${node} is too old; install Node ${OLDEST_NODE} or newer, and put it first on PATH: ` +
      "https://nodejs.org/en/download",
  );
}
