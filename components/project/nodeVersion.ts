/** The program requires the Node version of `engines` in package.json. npm only warns about it. */
import { MIN_NODE_MAJOR } from "../../src/base/version";
import * as pulumi from "../sdk/pulumi";

/** Throws a RunError if this Node is older. Pulumi runs the program with the one on PATH. */
export function requireNodeJsVersion(node = process.versions.node): void {
  if (Number(node.split(".")[0]) >= MIN_NODE_MAJOR) return;
  throw new pulumi.RunError(
    `Node ${node} is too old; install Node ${MIN_NODE_MAJOR} or newer, and put it first on PATH: ` +
      "https://nodejs.org/en/download",
  );
}
