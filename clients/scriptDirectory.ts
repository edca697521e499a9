import { join } from "node:path";

/**
 * The compiled program uses the copied scripts, the tests use the sources. The path is the same
 * from this file and from the bundle that contains it.
 */
export const SCRIPTS_DIRECTORY = join(__dirname, "..", "provider", "scripts");
