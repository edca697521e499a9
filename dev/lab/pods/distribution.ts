import { builtProgram } from "../install/goModule";

/** The program `registry` of the image cache. Only the soak needs it. */
export const distributionProgram = (): Promise<string> =>
  builtProgram({ module: "distribution", package: ".", binary: "registry", duration: "2 minutes" });
