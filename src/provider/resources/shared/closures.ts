/**
 * Brings closures to a host: built here and copied, or copied as derivations that the host builds.
 */
import { buildDerivations, copyClosureToHost } from "../../../clients/host/nix";
import { ProviderError, hasReason } from "../../../base/errors";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { retry, within } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { withLimit } from "./slots";

export interface NixClosurePaths {
  drvPath: string;
  outPath: string;
}

/** The host, the name for errors, and the time limit of each build and each copy. */
export interface ClosureTarget {
  host: string;
  name: string;
  seconds: number;
}

/** Builds on this machine, a few at a time. The time limit starts when the build starts. */
export async function buildClosuresLocally(
  context: Context,
  to: ClosureTarget,
  derivations: string[],
  roots?: string,
): Promise<void> {
  await withLimit(context, context.pool.builds, to.host, to.name, () =>
    buildDerivations(within(context, to.seconds), to.name, derivations, roots),
  );
}

export interface ClosureDelivery extends ClosureTarget {
  build: "operator" | "host";
  machineId: string;
  /** The name of the temporary GC roots on the host: scripts/shared/realise.sh. */
  key: string;
  /** The first copy has been made already. */
  isCopied?: boolean;
}

const ATTEMPTS = 4;
const EXPECT_SECONDS = 120;

const isCollected = (error: unknown): error is ProviderError => hasReason(error, "collected");

/**
 * Copies what the host does not have yet, and calls `keep`, which sets its GC roots. Running VMs
 * are not affected. If the host collects garbage meanwhile, sets temporary roots and copies again.
 */
export async function deliverClosures<T>(
  context: Context,
  to: ClosureDelivery,
  closures: NixClosurePaths[],
  keep: () => Promise<T>,
): Promise<T> {
  if (closures.length === 0) return keep();
  let isCopied = to.isCopied === true;
  const attempt = async (): Promise<T> => {
    if (!isCopied) await copyClosuresToHost(context, to, closures);
    isCopied = false;
    return keep();
  };
  const expect = (): Promise<unknown> => {
    const paths = closures.flatMap(({ drvPath, outPath }) =>
      to.build === "host" ? [drvPath, outPath] : outPath,
    );
    return context.pool.get(to.host).operate(context, {
      script: "closure-expect",
      machineId: to.machineId,
      parameters: { key: to.key, paths: paths.join(" ") },
      seconds: EXPECT_SECONDS,
    });
  };
  try {
    return await retry({ attempts: ATTEMPTS }, attempt, isCollected, expect);
  } catch (error) {
    if (!isCollected(error)) throw error;
    throw new ProviderError(
      "nix",
      `${error.what}\nNix's garbage collector has interrupted ${ATTEMPTS} copies of ${to.name}`,
      `Wait until the collection on ${to.host} or on this machine has ended, then run up again.`,
    );
  }
}

/** Copies derivations, or builds here and copies the outputs. GC roots keep those until then. */
export async function copyClosuresToHost(
  context: Context,
  to: ClosureDelivery,
  closures: NixClosurePaths[],
): Promise<void> {
  const { pool } = context;
  const target = { name: to.host, hop: pool.configOf(to.host), config: pool.config };
  const send = (paths: string[], what: "outputs" | "derivations"): Promise<void> =>
    withLimit(context, pool.limitsOf(to.host).copies, to.host, to.name, () =>
      copyClosureToHost(within(context, to.seconds), to.name, target, paths, what),
    );
  const derivations = closures.map(({ drvPath }) => drvPath);
  if (to.build === "host") return send(derivations, "derivations");
  const outputs = closures.map(({ outPath }) => outPath);
  return withPrivateDirectory(async (roots) => {
    await buildClosuresLocally(context, to, derivations, roots);
    await send(outputs, "outputs");
  });
}
