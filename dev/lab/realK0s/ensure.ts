/**
 * A directory in the lab's cache with a real k0s. It has the files of lab/pods/programs.ts, and:
 *   k0s          the program to run
 *   real/k0s     the user's binary
 *   bin/         programs that k0s uses unless it embeds them
 *   images.tar   the images
 */
import { createHash } from "node:crypto";
import { copyFileSync, linkSync, mkdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { hashOf, makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { KUBERNETES_IN_GUESTS, ensureKubernetes, kubernetesDirectory } from "../kubernetes/ensure";
import { labSource } from "../paths";
import { ensurePodPrograms } from "../pods/programs";
import type { K0sBinary } from "./binary";
import { IMAGE_SETTINGS, writeImages } from "./images";

const CONTROL_PLANE = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

/** Returns the path of the program `k0s` in a guest. */
export async function ensureRealK0s(binary: K0sBinary): Promise<string> {
  const programs = await ensureKubernetes();
  const forPods = await ensurePodPrograms();
  const launcher = join(labSource, "realK0s", "k0s");
  const version = hashOf(
    createHash("sha256").update(readFileSync(binary.path)).digest("hex"),
    programs,
    forPods,
    JSON.stringify(IMAGE_SETTINGS),
    readFileSync(launcher, "utf8"),
  );
  const made = await makeOnce(join(kubernetesDirectory, `real-k0s-${version}`), async (partial) => {
    await run(["cp", "-al", `${forPods}/.`, partial]);
    copyFileSync(launcher, join(partial, "k0s"));
    mkdirSync(join(partial, "real"));
    copyFileSync(binary.path, join(partial, "real", "k0s"));
    for (const name of CONTROL_PLANE) linkSync(join(programs, name), join(partial, "bin", name));
    await writeImages(join(partial, "images.tar"));
  });
  return join(KUBERNETES_IN_GUESTS, basename(made), "k0s");
}
