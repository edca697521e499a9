/** The images for a real k0s and for QEMU workers, as an archive. They run lab/pods/program. */
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../support/command";
import { podProgram } from "../pods/programs";

/** `tools` is for pods that name their command, and run as root. */
const NAMES = ["pause", "app", "coredns", "envoy", "tools"] as const;
type Name = (typeof NAMES)[number];

/** As k0s's configuration names an image. */
const specOf = (name: Name): { image: string; version: string } => ({
  image: `lab.invalid/${name}`,
  version: "1",
});

/** As a pod names an image. */
export const imageOf = (name: Name): string => `${specOf(name).image}:${specOf(name).version}`;

/** The parts of k0s's configuration that select these images. */
export const IMAGE_SETTINGS = {
  images: { default_pull_policy: "Never", pause: specOf("pause"), coredns: specOf("coredns") },
  envoyProxy: { image: specOf("envoy") },
};

/** k0s's pods refuse to run as root. */
const USER = "65532";

/**
 * Writes all images into one file, in the format of `docker save`. They share their layer.
 * `more`: a directory with further files for it.
 */
export async function writeImages(archive: string, more?: string): Promise<void> {
  const files = `${archive}.files`;
  mkdirSync(files);
  copyFileSync(await podProgram(), join(files, "pod"));
  const content = ["pod", ...(more === undefined ? [] : ["-C", more, "."])];
  await run(["tar", "-cf", "layer.tar", "--mode=0755", ...content], { cwd: files });
  const layer = createHash("sha256").update(readFileSync(join(files, "layer.tar")));
  const rootfs = { type: "layers", diff_ids: [`sha256:${layer.digest("hex")}`] };
  const manifest = NAMES.map((name) => {
    const config = name === "tools" ? {} : { Entrypoint: ["/pod", name], User: USER };
    const image = { architecture: "amd64", os: "linux", config, rootfs };
    writeFileSync(join(files, `${name}.json`), JSON.stringify(image));
    return { Config: `${name}.json`, RepoTags: [imageOf(name)], Layers: ["layer.tar"] };
  });
  writeFileSync(join(files, "manifest.json"), JSON.stringify(manifest));
  const entries = ["manifest.json", "layer.tar", ...manifest.map(({ Config }) => Config)];
  await run(["tar", "-cf", archive, ...entries], { cwd: files });
  rmSync(files, { recursive: true });
}
