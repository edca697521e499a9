/**
 * A directory in the lab's cache with a real k0s and everything that its nodes need:
 *   k0s, runc, containerd.toml, bridge.template   from node/; `k0s` is the program to run
 *   real/k0s                                      the user's binary
 *   bin/                                          programs that k0s uses unless it embeds them
 *   cni/, images.tar                              the pod network of a node, and the images
 */
import { createHash } from "node:crypto";
import { copyFileSync, cpSync, linkSync, mkdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { SUITE } from "../install/debian";
import { ensureKubernetes, kubernetesDirectory, makeSource } from "../kubernetes/ensure";
import { SOURCES, type Source } from "../kubernetes/programs";
import { labSource } from "../paths";
import { step } from "../../support/progress";
import type { K0sBinary } from "./binary";
import { IMAGE_SETTINGS, writeImages } from "./images";

/** Where guests have `kubernetesDirectory`. */
export const KUBERNETES_IN_GUESTS = "/usr/local/lib/pulumi-microvm-lab/kubernetes";

const CONTROL_PLANE = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

const PACKAGES = ["containerd", "runc", "containernetworking-plugins"];
/** Directory of the result -> files of these packages. */
const FROM_DEBIAN = {
  bin: ["usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/sbin/runc"],
  cni: ["usr/lib/cni/bridge", "usr/lib/cni/host-local", "usr/lib/cni/loopback"],
};

/** Returns the path of the program `k0s` in a guest. */
export async function ensureRealK0s(binary: K0sBinary): Promise<string> {
  const programs = await ensureKubernetes();
  const kubelet = await makeSource(kubeletSource());
  const runtime = await ensureRuntime();
  const source = join(labSource, "realK0s");
  const version = hashOf(
    createHash("sha256").update(readFileSync(binary.path)).digest("hex"),
    programs,
    kubelet,
    runtime,
    JSON.stringify(IMAGE_SETTINGS),
    ...["node", "pod"].map((name) => hashOfFiles(join(source, name))),
  );
  const made = await makeOnce(join(kubernetesDirectory, `real-k0s-${version}`), async (partial) => {
    cpSync(join(source, "node"), partial, { recursive: true });
    mkdirSync(join(partial, "real"));
    copyFileSync(binary.path, join(partial, "real", "k0s"));
    await run(["cp", "-al", `${runtime}/.`, partial]);
    for (const name of CONTROL_PLANE) linkSync(join(programs, name), join(partial, "bin", name));
    linkSync(join(kubelet, "kubelet"), join(partial, "bin", "kubelet"));
    await writeImages(join(partial, "images.tar"));
  });
  return join(KUBERNETES_IN_GUESTS, basename(made), "k0s");
}

/** From the same release or Go module as the lab's Kubernetes. */
export function kubeletSource(): Source {
  const kubernetes = SOURCES.find(({ name }) => name === "kubernetes");
  if (kubernetes === undefined) throw new Error("the lab has no source of Kubernetes");
  const packages = ["k8s.io/kubernetes/cmd/kubelet"];
  return { ...kubernetes, name: "kubelet", programs: ["kubelet"], packages, minutes: 4 };
}

/** From the same Debian as the guests, which have the libraries of these programs. */
function ensureRuntime(): Promise<string> {
  const version = hashOf(SUITE, JSON.stringify(FROM_DEBIAN));
  return makeOnce(join(kubernetesDirectory, `runtime-${version}`), (partial) =>
    step(`unpacking Debian's ${PACKAGES.join(", ")}`, async () => {
      const root = join(partial, "root");
      mkdirSync(partial);
      const include = `--include=${PACKAGES.join(",")}`;
      await run(["mmdebstrap", "--quiet", "--variant=extract", include, SUITE, root]);
      for (const [directory, files] of Object.entries(FROM_DEBIAN)) {
        mkdirSync(join(partial, directory));
        await run(["cp", "-L", "-t", join(partial, directory), ...files], { cwd: root });
      }
      await run(["rm", "-rf", "--one-file-system", root]);
    }),
  );
}
