/** The test of `images load` with a real containerd, for a scenario that has real pods. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { withPrivateDirectory } from "../../../src/base/privateDirectory";
import { list } from "../../../src/contract/plural";
import { dockerLayout, makeLabImage, packTar } from "../../../dev/lab/pods/imageArchive";
import { kubectl } from "../cluster";
import { ok, on, program, until } from "../lab";

/** Runs a pod of the image, and returns what it prints. */
export async function outputOfImage(controller: string, image: string): Promise<string> {
  const pod = `image-${randomUUID()}`;
  // A new cluster gets its service accounts after some seconds.
  await until(pod, 60, () => kubectl(controller, `run ${pod} --image=${image} --restart=Never`));
  await kubectl(
    controller,
    `wait pod/${pod} --for=jsonpath={.status.phase}=Succeeded --timeout=180s ` +
      `|| { k0s kubectl describe pod ${pod}; false; }`,
  );
  return kubectl(controller, `logs ${pod} && k0s kubectl delete pod ${pod} --wait=false >&2`);
}

/** A pod runs a loaded image that no registry has. The defaults are for the lab's site. */
export async function expectPodRunsLoadedImage({
  controller = "kc1",
  workers = ["kw1", "kw2"],
  load = (file: string) => program("images", "load", file),
} = {}): Promise<void> {
  const name = "docker.io/library/shop:pr-17";
  const message = randomUUID();
  const archive = await packTar(dockerLayout(await makeLabImage(message), "shop:pr-17"));
  await withPrivateDirectory(async (directory) => {
    const file = join(directory, "shop.tar.gz");
    writeFileSync(file, gzipSync(archive));
    expect(await ok(load(file))).toContain(`${name} is on ${list(workers)}.`);
  });
  expect(await outputOfImage(controller, "shop:pr-17")).toBe(message);
  for (const worker of workers) {
    const listed = await on(worker, `k0s ctr images list name==${name}`);
    expect(listed).toContain("io.cri-containerd.pinned=pinned");
  }
}
