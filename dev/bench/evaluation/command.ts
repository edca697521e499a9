/** The command line of pass.ts. */
import { join } from "node:path";

export function passCommand(siteFile: string, directory: string, resultFile: string): string[] {
  return [process.execPath, join(__dirname, "pass.js"), siteFile, directory, resultFile];
}
