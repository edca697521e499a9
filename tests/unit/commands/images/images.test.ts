/** What `images load` sends to the workers, and what it refuses. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { findProgram } from "../../../../src/base/programs";
import { parseImageList } from "../../../../src/commands/images/builds";
import type { StoredImage } from "../../../../src/commands/images/builds";
import { loadImageArchive } from "../../../../src/commands/images/load";
import { ArchiveSource } from "../../../../src/commands/images/source";
import type { ImageStore, ImageStoreFacts } from "../../../../src/commands/images/store";
import { BYTES_PER_MIB } from "../../../../src/contract/sizes";
import {
  dockerLayout,
  makeLabImage,
  ociLayout,
  packTar,
} from "../../../../dev/lab/pods/imageArchive";
import type { LabImage, TarFiles } from "../../../../dev/lab/pods/imageArchive";

class Worker implements ImageStore {
  readonly chunks: Buffer[] = [];
  images: StoredImage[] = [];
  adopt = jest.fn(() => Promise.resolve());
  list = () => Promise.resolve(this.images);
  /** Each build takes 100 MiB. */
  remove = (names: readonly string[]) => {
    this.images = this.images.filter(({ name }) => !names.includes(name));
    this.facts.freeMiB = (this.facts.freeMiB ?? 900) + 100 * names.length;
    return Promise.resolve();
  };
  close = jest.fn();

  constructor(
    readonly name = "kw1",
    private readonly facts: Partial<ImageStoreFacts> = {},
  ) {}

  survey = () =>
    Promise.resolve({ platform: "linux/amd64", diskMiB: 1000, freeMiB: 900, ...this.facts });

  async import(archive: Readable): Promise<void> {
    const chunks: AsyncIterable<Buffer> = archive;
    for await (const chunk of chunks) {
      this.chunks.push(chunk);
      await new Promise(setImmediate);
    }
  }

  received = (): string => Buffer.concat(this.chunks).toString("latin1");
}

const SHOP = "docker.io/library/shop:1";
const INDEX = /manifest\.json|index\.json/;
const directory = mkdtempSync(join(tmpdir(), "images-"));
let image: LabImage;
let good: Buffer;
let large: Buffer;

beforeAll(async () => {
  image = await makeLabImage("hello");
  good = await packTar(dockerLayout(image, "shop:1"));
  const zeros = await makeLabImage(Buffer.alloc(32 * BYTES_PER_MIB));
  large = await packTar(dockerLayout(zeros, "shop:1"));
});
afterAll(() => rmSync(directory, { recursive: true }));

async function sourceWith(content: Buffer | TarFiles): Promise<ArchiveSource> {
  const file = join(directory, "shop.tar");
  writeFileSync(file, Buffer.isBuffer(content) ? content : await packTar(content));
  return new ArchiveSource(file);
}

const room = {
  listUsedImages: () => Promise.resolve(new Set(["docker.io/library/shop:used", "a@sha256:e"])),
  onRemoved: jest.fn(),
};

const load = async (content: Buffer | TarFiles, ...workers: Worker[]) =>
  loadImageArchive(await sourceWith(content), workers, room, Date.now());

test.each([
  ["shop:1", SHOP],
  ["team/shop", "docker.io/team/shop:latest"],
  ["index.docker.io/shop:1", SHOP],
  ["localhost/shop:1", "localhost/shop:1"],
  ["git.example.org:5000/a/shop", "git.example.org:5000/a/shop:latest"],
])("%s arrives on each worker as %s", async (stated, name) => {
  for (const layout of [dockerLayout, ociLayout]) {
    const workers = [new Worker(), new Worker("kw2")];
    const result = await load(layout(image, stated), ...workers);
    expect(result).toEqual({ images: [name], workers: ["kw1", "kw2"], skipped: [] });
    for (const worker of workers) {
      expect(worker.adopt).toHaveBeenCalledWith([name], expect.any(Number));
      expect(worker.received()).toContain(image.layer.toString("latin1"));
      expect(worker.received()).toMatch(/(RepoTags":\[|image\.name":)"staged\.invalid\//);
    }
  }
});

test("the paths of dockerTools.buildImage begin with a dot", async () => {
  const files = Object.entries(dockerLayout(image, "shop:1", "shop:2"));
  const dotted = Object.fromEntries(files.map(([path, content]) => [`./${path}`, content]));
  expect((await load(dotted, new Worker())).images).toEqual([SHOP, "docker.io/library/shop:2"]);
});

test.each(["gzip", "zstd", "xz", "bzip2"].filter((name) => findProgram(name)))(
  "it reads %s, and notices a missing end",
  async (program) => {
    const packed = execFileSync(program, ["-c"], { input: good });
    expect((await load(packed, new Worker())).images).toEqual([SHOP]);
    await expect(load(packed.subarray(0, -2), new Worker())).rejects.toThrow("no complete image");
  },
);

const withoutLayer = (files: TarFiles): TarFiles =>
  Object.fromEntries(Object.entries(files).filter(([, content]) => content !== image.layer));

test.each<[string, () => Buffer | TarFiles | Promise<TarFiles>, string]>([
  ["an empty file", () => Buffer.alloc(0), "is empty"],
  ["a short text", () => Buffer.from("FROM x"), "is no complete image archive"],
  ["a long text", () => gzipSync("FROM x\n".repeat(999)), "is no complete image archive"],
  ["a script", () => Buffer.from("#!/bin/sh\n"), "is a script"],
  ["docker export", () => ({ "etc/passwd": "root" }), "is no image archive"],
  ["a web app", () => ({ "manifest.json": "{}" }), "is no image archive"],
  ["a cut in a small file", () => good.subarray(0, 1000), "is no complete image archive"],
  ["a cut in a large one", () => large.subarray(0, 9e6), "is no complete image archive"],
  ["an image by its ID", () => dockerLayout(image), "no image with a name"],
  ["only a tag", () => ociLayout(image, "v1"), "no image with a name"],
  ["a name with a pattern", () => ociLayout(image, "a:1 /*"), "no image with a name"],
  ["a missing layer", () => withoutLayer(ociLayout(image, SHOP)), `lacks parts of ${SHOP}`],
  [
    "another platform",
    async () => ociLayout(await makeLabImage("", "arm64"), SHOP),
    `${SHOP} is for linux/arm64, but kw1 runs linux/amd64`,
  ],
])("%s is refused, and containerd gets no index", async (_, content, reason) => {
  const worker = new Worker();
  const result = load(await content(), worker);
  await expect(result).rejects.toThrow(new RegExp(`shop\\.tar.*${reason}`));
  await expect(result).rejects.toMatchObject({ exitCode: 2 });
  expect(worker.received()).not.toMatch(INDEX);
});

test("a missing file and a directory are refused before any connection", () => {
  expect(() => new ArchiveSource("shop:1")).toThrow("shop:1 cannot be read");
  expect(() => new ArchiveSource(directory)).toThrow("is a directory");
});

test("a mixed cluster gets the image where it fits", async () => {
  const arm = new Worker("kw2", { platform: "linux/arm64" });
  const result = await load(large, new Worker(), arm);
  expect(result).toMatchObject({ workers: ["kw1"], skipped: ["kw2"] });
  expect(arm.received()).not.toMatch(INDEX);
});

test("a layer that would make the kubelet evict pods is not sent", async () => {
  const full = new Worker("kw2", { freeMiB: 200 });
  const reason = "needs at least 65MiB, but kw2 has room for 50MiB";
  await expect(load(large, new Worker(), full)).rejects.toThrow(reason);
  expect(full.chunks).toEqual([]);
});

test("the failure of one worker is the only error", async () => {
  const broken = new Worker("kw2");
  broken.import = () => Promise.reject(new Error("kw2: the connection was lost"));
  await expect(load(large, new Worker(), broken)).rejects.toThrow("kw2: the connection was lost");
  // No worker replaces its image.
  const other = new Worker();
  await expect(load(good, other, broken)).rejects.toThrow();
  expect(other.adopt).not.toHaveBeenCalled();
});

/** As `ctr images list` prints them. */
const listed = (...rows: [name: string, digest: string, labels?: string][]) =>
  parseImageList([
    "REF TYPE DIGEST SIZE PLATFORMS LABELS",
    ...rows.map(
      ([name, digest, labels = "-"]) =>
        `${name}  a/b  sha256:${digest} 1.5 MiB  linux/amd64 ${labels} `,
    ),
  ]);
const loadedAt = (time: number) => `io.cri-containerd.pinned=pinned,pulumi-microvm.loaded=${time}`;
const namesOn = ({ images }: Worker) => images.map(({ name }) => name);

test("a load removes the builds without a name, and what a killed load has staged", async () => {
  const worker = new Worker();
  const ofOtherLoad = `staged.invalid/b:${Date.now() - 60_000}`;
  worker.images = listed(
    [SHOP, "a"],
    ["sha256:1", "a"],
    ["sha256:2", "b"],
    ["sha256:3", "c", "io.cri-containerd.pinned=pinned"],
    ["staged.invalid/a:1000", "d"],
    ["sha256:4", "d"],
    [ofOtherLoad, "e"],
    ["sha256:5", "e"],
  );
  await load(good, worker);
  expect(namesOn(worker)).toEqual([SHOP, "sha256:1", "sha256:3", ofOtherLoad, "sha256:5"]);
});

test("for lack of room, the oldest builds go that no workload names, and no more", async () => {
  const shop = (tag: string) => `docker.io/library/shop:${tag}`;
  const images = listed(
    [shop("unlabelled"), "a", "io.cri-containerd.pinned=pinned"],
    [shop("previous"), "g", loadedAt(2)],
    [shop("used"), "b", loadedAt(2)],
    [shop("pulled"), "c"],
    [shop("by-digest"), "e", loadedAt(2)],
    [shop("new"), "d", loadedAt(3)],
    ["docker.io/library/db:1", "f", loadedAt(1)],
  );
  const [roomy, full] = [new Worker(), new Worker("kw2", { freeMiB: 200 })];
  roomy.images = full.images = images;
  expect((await load(large, roomy, full)).workers).toEqual(["kw1", "kw2"]);
  expect(roomy.images).toEqual(images);
  expect(full.images).toEqual(images.slice(1));
  expect(room.onRemoved.mock.calls).toEqual([["kw2", [shop("unlabelled")]]]);

  const small = Object.assign(new Worker("kw3", { freeMiB: 10, diskMiB: 20 }), { images });
  await expect(load(large, small)).rejects.toThrow("needs at least");
  expect(small.images).toEqual(images);
});

test("it reads only a little ahead of a worker that stalls", async () => {
  const source = await sourceWith(large);
  const stalled = new Worker("kw2");
  stalled.import = () => new Promise((_, reject) => setTimeout(reject, 500, new Error("stalled")));
  await expect(loadImageArchive(source, [new Worker(), stalled], room, 0)).rejects.toThrow(
    "stalled",
  );
  expect(source.bytesRead).toBeLessThan(large.length / 2);
});
