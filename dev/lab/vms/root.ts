/**
 * The root file system of a QEMU worker: Debian with its kernel, containerd and Ceph, the kubelet,
 * and Cilium. The lab has no registry, so all containers get the /usr of their node.
 */
import { linkSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { GUEST_PACKAGES, makeDebianRoot } from "../install/debian";
import { CILIUM } from "../kubernetes/addOns";
import { kubernetesDirectory, makeSource } from "../kubernetes/ensure";
import { labSource } from "../paths";
import { KUBELETS } from "../kubernetes/programs";
import { podProgram } from "../pods/programs";
import { writeImages } from "../realK0s/images";

const PACKAGES = [
  ...GUEST_PACKAGES,
  "linux-image-cloud-amd64",
  "tiny-initramfs",
  "containerd",
  "containernetworking-plugins",
  // Cilium's agent runs them.
  "iptables",
  "ipset",
  "bpftool",
  "clang-19",
  "ccache",
  "ceph-mon",
  "ceph-osd",
];

const FILES = join(labSource, "vms", "files");
const ASSEMBLE = join(labSource, "vms", "assemble.sh");

export interface WorkerFiles {
  /** In `kubernetesDirectory`, which the hypervisors share with their guests. */
  root: string;
  ciliumChart: string;
}

export async function ensureWorkerFiles(): Promise<WorkerFiles> {
  const debian = await makeDebianRoot("workers", PACKAGES);
  const kubelet = await makeSource(KUBELETS.required);
  const cilium = await makeSource(CILIUM);
  const pod = await podProgram();
  const own = [hashOfFiles(FILES), readFileSync(ASSEMBLE, "utf8")];
  const name = `worker-${hashOf(debian, kubelet, cilium, pod, ...own)}`;
  const root = await makeOnce(join(kubernetesDirectory, name), async (partial) => {
    const bin = join(partial, "usr", "bin");
    await run(["cp", "-al", `${debian}/.`, partial]);
    // The files are links into the Debian root, which must not change.
    await run(["cp", "-R", "--remove-destination", `${FILES}/.`, partial]);
    linkSync(join(kubelet, "kubelet"), join(bin, "kubelet"));
    for (const program of CILIUM.programs) linkSync(join(cilium, program), join(bin, program));
    await run(["sh", ASSEMBLE, partial, cilium]);
    await writeImages(join(partial, "images.tar"), join(partial, "image"));
  });
  return { root, ciliumChart: join(cilium, "chart") };
}
