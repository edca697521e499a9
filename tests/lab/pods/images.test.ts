/** Loaded images, mirrors and the cache, with real pods. The tests build on each other. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { listNixFolders } from "../../../src/base/packageFiles";
import { checkout } from "../../../dev/lab/paths";
import { useRealPods } from "../../../dev/lab/pods/choice";
import { distributionProgram } from "../../../dev/lab/pods/distribution";
import { dockerLayout, makeLabImage, ociLayout, packTar } from "../../../dev/lab/pods/imageArchive";
import type { TarFiles } from "../../../dev/lab/pods/imageArchive";
import { LAB_REGISTRY, ensurePodPrograms } from "../../../dev/lab/pods/programs";
import { CopiesProject } from "../../../dev/lab/stack/copies";
import { WITHOUT_PASSPHRASE } from "../../../dev/lab/standIns/keyService";
import { soakDescribe } from "../../selection";
import { terminate } from "../kill";
import { MAIN, awaitBuilt, execute, failing, lab, ok, on, start, until } from "../lab";
import { CACHE_DIRECTORY, CACHE_HOST, CACHE_URL, CURL, UpstreamRegistry } from "./imageCache";
import { removeImageCache, startImageCache, stopImageCache } from "./imageCache";
import { expectPodRunsLoadedImage, outputOfImage } from "./loadedImage";

const CONTROLLER = "dev-1-kc1";
const WORKER = "dev-1-kw1";
const WORKER_IP = "198.18.0.61";
const BUILD_TIMEOUT_MS = 3_600_000;

soakDescribe("the images of a copy", () => {
  const project = new CopiesProject();
  const upstream = new UpstreamRegistry(join(project.root, "registry"));
  const LOAD = ["node", MAIN, "-s", "dev", "images", "load", "--holder"];
  const inProject = (...words: string[]) => lab(["exec", ...project.command(...words)]);
  const copy = (verb: string) => ok(lab(["exec", ...project.copy(verb, "pr-17")]));
  const load = (file: string) => inProject(...LOAD, "pr-17", file);
  const downloads = (layer: string) => upstream.clients(`GET .*${layer}`);
  const layers: string[] = [];

  async function loadFromPipe(files: TarFiles) {
    const file = join(project.root, "archive");
    writeFileSync(file, await packTar(files));
    return inProject("sh", "-c", 'xz -0 <"$0" | "$@"', file, ...LOAD, "pr-17", "-");
  }

  async function expectPulled(tag: string): Promise<void> {
    expect(await outputOfImage(CONTROLLER, `${LAB_REGISTRY}/app:${tag}`)).toBe(tag);
  }

  awaitBuilt("k0s");
  beforeAll(async () => {
    await distributionProgram();
    expect(await useRealPods(await ensurePodPrograms())).toBeUndefined();
    await upstream.start();
    await project.make();
    const flake = join(project.directory, "systems");
    for (const part of [...listNixFolders(), "tests/nix"]) {
      cpSync(join(checkout, part), join(flake, "modules", part), { recursive: true });
    }
    cpSync(upstream.certificate, join(flake, "etc/ssl/certs/registry.crt"));
    await execute(...project.pulumi("stack", "init", WITHOUT_PASSPHRASE, "dev"));
    await project.commit();
    await startImageCache(upstream.certificate);
    await copy("up");
  }, BUILD_TIMEOUT_MS);
  afterAll(async () => {
    await upstream.stop();
    await removeImageCache();
    await copy("down");
    project.remove();
  });

  test("a pod runs a loaded image that no registry has", () =>
    expectPodRunsLoadedImage({ controller: CONTROLLER, workers: [WORKER], load }));

  test("an OCI archive from a pipe replaces it, unless its platform differs", async () => {
    await ok(loadFromPipe(ociLayout(await makeLabImage("new"), "shop:pr-17")));
    const other = ociLayout(await makeLabImage("other", "arm64"), "shop:pr-17");
    expect(await failing(loadFromPipe(other))).toContain(`${WORKER} runs linux/amd64`);
    expect(await outputOfImage(CONTROLLER, "shop:pr-17")).toBe("new");
  });

  test("an archive of containerd's own exporter loads, with one of its platforms", async () => {
    const name = "docker.io/library/shop:pr-17";
    const exporter = `k0s ctr images export --local --platform linux/amd64 /var/shop.tar ${name}`;
    const text = await on(WORKER, `${exporter} && base64 /var/shop.tar && rm /var/shop.tar`);
    await ok(loadFromPipe(dockerLayout(await makeLabImage("between"), name)));
    const file = join(project.root, "exported.tar");
    writeFileSync(file, Buffer.from(text, "base64"));
    await ok(load(file));
    expect(await outputOfImage(CONTROLLER, "shop:pr-17")).toBe("new");
  });

  test("a corrupt layer replaces no image, and leaves nothing", async () => {
    const image = await makeLabImage("intact");
    const corrupt = Buffer.from(
      image.layer.toString("latin1").replace("intact", "broken"),
      "latin1",
    );
    for (const layout of [dockerLayout, ociLayout]) {
      const files = Object.entries(layout(image, "shop:pr-17"));
      const damaged = files.map(
        ([path, one]) => [path, one === image.layer ? corrupt : one] as const,
      );
      expect(await failing(loadFromPipe(Object.fromEntries(damaged)))).toContain("did not import");
    }
    expect(await outputOfImage(CONTROLLER, "shop:pr-17")).toBe("new");
    expect(await on(WORKER, "k0s ctr images list -q")).not.toContain("staged.invalid");
  });

  test.each(["one tag", "a tag for each"])(
    "a day of builds needs no clean-up: %s",
    async (tags) => {
      const name = (build: number) => (tags === "one tag" ? "day:dev" : `day:${build}`);
      for (let build = 1; build <= 6; build++) {
        const content = Buffer.concat([Buffer.from(`${tags} ${build}`), Buffer.alloc(5 * 2 ** 20)]);
        await ok(loadFromPipe(dockerLayout(await makeLabImage(content), name(build))));
      }
      await ok(loadFromPipe(dockerLayout(await makeLabImage("last"), name(7))));
      expect(await outputOfImage(CONTROLLER, name(7))).toBe("last");
    },
  );

  test("a full worker says so, also while it unpacks, and takes the next image", async () => {
    const large = await makeLabImage(Buffer.alloc(80 * 2 ** 20));
    expect(await failing(loadFromPipe(dockerLayout(large, "large:1")))).toContain("has room for");
    const packed = dockerLayout({ ...large, layer: gzipSync(large.layer) }, "large:1");
    expect(await failing(loadFromPipe(packed))).toContain("/var/lib/k0s is full");
    const small = dockerLayout(await makeLabImage("small"), "small:latest");
    expect(await ok(loadFromPipe(small))).toContain("imagePullPolicy: IfNotPresent");
  });

  test("an interruption ends the load on both sides", async () => {
    // Its input is a pipe that stays open and empty.
    const waiting = ["sh", "-c", 'mkfifo "$0"; exec "$@" <>"$0"', join(project.root, "pipe")];
    const started = start(["exec", ...project.command(...waiting, ...LOAD, "pr-17", "-")]);
    const importing = "grep -qsa 'impor[t].--local' /proc/[0-9]*/cmdline";
    await until("the import begins", 60, () => on(WORKER, importing));
    await terminate(started);
    expect(await failing(started.ended)).toContain("cancelled");
    await until("the import ends", 60, () => on(WORKER, `! ${importing}`));
  });

  test("a holder without a copy is refused", async () => {
    expect(await failing(inProject(...LOAD, "pr-18", "-"))).toContain(
      "pr-18 has no temporary cluster",
    );
  });

  test("the plan names a new mirror, and the worker then pulls through it", async () => {
    project.setSite("dev", { "cluster.mirrors": { [LAB_REGISTRY]: CACHE_URL } });
    await project.commit();
    const plan = await ok(inProject("node", MAIN, "-s", "dev-1", "preview"));
    expect(plan.replace(/\s+/g, " ")).toContain(`pulls ${LAB_REGISTRY} from ${CACHE_URL}`);
    await copy("up");
    for (const tag of ["first", "second"]) {
      layers.push(await upstream.publish(tag));
      await expectPulled(tag);
    }
    expect(layers.map(downloads)).toEqual([[CACHE_HOST], [CACHE_HOST]]);
  });

  test("a new copy downloads no layer again, also while the registry answers 429", async () => {
    await copy("down");
    await copy("up");
    expect(await on(WORKER, "k0s ctr images list -q")).not.toContain(LAB_REGISTRY);
    await expectPulled("first");
    upstream.setRateLimit(true);
    await expectPulled("second").finally(() => upstream.setRateLimit(false));
    expect(upstream.clients(" 429 ")).toContain(CACHE_HOST);
    expect(layers.map(downloads)).toEqual([[CACHE_HOST], [CACHE_HOST]]);
  });

  test("the cache listens on one address, and takes no image from a client", async () => {
    const listening = await on("hv1", "ss -Hltnp | awk '/\"registry\"/ { print $4 }'");
    expect(`http://${listening}`).toBe(CACHE_URL);
    const upload = [...CURL, "-X", "POST", `${CACHE_URL}/v2/app/blobs/uploads/`];
    expect(await failing(lab(["exec", ...upload]))).toContain("405");
  });

  test("with the cache stopped, the worker asks the registry", async () => {
    await stopImageCache();
    const layer = await upstream.publish("third");
    await expectPulled("third");
    expect(downloads(layer)).toEqual([WORKER_IP]);
  });

  test("an expired layer leaves the disk of the cache", async () => {
    await startImageCache(upstream.certificate, "REGISTRY_PROXY_TTL=15s");
    const layer = await upstream.publish("fourth");
    const find = `find ${CACHE_DIRECTORY} -path '*/blobs/*/${layer}/data' | grep .`;
    await execute(...CURL, "-o", "/dev/null", `${CACHE_URL}/v2/app/blobs/sha256:${layer}`);
    await until("the layer is kept", 60, () => on("hv1", find));
    await until("the layer is gone", 120, () => on("hv1", `! ${find}`));
  });
});
