/** Hides the command lines in /proc from each Node process of a command, as on macOS. */
const HOOK = encodeURIComponent(`
  import fs from "node:fs";
  const read = fs.readFileSync;
  fs.readFileSync = (file, ...rest) =>
    read(/^.proc.[0-9]+.cmdline$/.test(file) ? "/proc/none" : file, ...rest);
`);

/** An argument of `env`. */
export const WITHOUT_PROC = `NODE_OPTIONS=--import=data:text/javascript,${HOOK}`;
