/**
 * A directory in the lab's cache with what a guest needs for real pods:
 *   prepare, check, runc, containerd.toml, ...   from node/
 *   bin/, cni/                                   the kubelet, containerd, runc and the CNI plugins
 *   pod                                          the program of the small images, from program/
 */
import { copyFileSync, cpSync, linkSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { step } from "../../support/progress";
import { SUITE_OF_GUESTS, extractPackage } from "../install/debian";
import { builtProgram } from "../install/goModule";
import { kubernetesDirectory, makeSource } from "../kubernetes/ensure";
import { KUBELETS, type Edition } from "../kubernetes/programs";
import { labSource } from "../paths";

const NODE_FILES = join(labSource, "pods", "node");

/**
 * The only registry for which containerd follows `cluster.mirrors`. After the mirrors of another
 * one, it would ask the real registry.
 */
export const LAB_REGISTRY = "198.18.0.1:7443";
const MIRROR_FILES = `/etc/k0s/containerd.d/certs.d/${LAB_REGISTRY}`;

const PACKAGES = ["containerd", "runc", "containernetworking-plugins"];
/** Directory of the result -> files of these packages. */
const FROM_DEBIAN = {
  bin: ["usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/bin/ctr", "usr/sbin/runc"],
  cni: ["usr/lib/cni/bridge", "usr/lib/cni/host-local", "usr/lib/cni/loopback"],
};

export const podProgram = (): Promise<string> =>
  builtProgram({ module: "pods/program", package: ".", binary: "pod", duration: "some seconds" });

export async function ensurePodPrograms(edition: Edition = "required"): Promise<string> {
  const [kubelet, runtime, pod] = await Promise.all([
    makeSource(KUBELETS[edition]),
    ensureRuntime(),
    podProgram(),
  ]);
  const version = hashOf(kubelet, runtime, pod, hashOfFiles(NODE_FILES), MIRROR_FILES);
  return makeOnce(join(kubernetesDirectory, `pods-${version}`), async (partial) => {
    cpSync(NODE_FILES, partial, { recursive: true });
    symlinkSync(MIRROR_FILES, join(partial, "registries", LAB_REGISTRY));
    await run(["cp", "-al", `${runtime}/.`, partial]);
    linkSync(join(kubelet, "kubelet"), join(partial, "bin", "kubelet"));
    copyFileSync(pod, join(partial, "pod"));
  });
}

/** From the same Debian as the guests, which have the libraries of these programs. */
function ensureRuntime(): Promise<string> {
  const version = hashOf(...SUITE_OF_GUESTS, JSON.stringify(FROM_DEBIAN));
  return makeOnce(join(kubernetesDirectory, `runtime-${version}`), (partial) =>
    step(`unpacking Debian's ${PACKAGES.join(", ")}`, async () => {
      const root = join(partial, "root");
      mkdirSync(partial);
      await extractPackage(PACKAGES.join(","), root, SUITE_OF_GUESTS);
      for (const [directory, files] of Object.entries(FROM_DEBIAN)) {
        mkdirSync(join(partial, directory));
        await run(["cp", "-L", "-t", join(partial, directory), ...files], { cwd: root });
      }
      await run(["rm", "-rf", "--one-file-system", root]);
    }),
  );
}
