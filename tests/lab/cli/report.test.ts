/**
 * Reports of real previews. With RECORD_PREVIEWS=1 it also records them for the unit tests,
 * which render the recordings as comments.
 */
import { soakTest } from "../../selection";
import { buildPreview } from "../../../src/commands/plan/build";
import type { PreviewResult } from "../../../src/commands/plan/build";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { MAIN, STACK, lab, ok, on, program, state, unreachableRoute, up } from "../lab";
import type { Ended } from "../lab";
import { FlakeCopy, SiteCopy } from "../site";
import { checkRecording } from "../../previewRecordings";
import { recorded } from "../previewRecording";

const site = new SiteCopy();
const flake = new FlakeCopy();
const base = { flake: flake.reference };

beforeAll(() => site.converge(base));
afterEach(() => site.set(base));
afterAll(async () => {
  await site.release();
  flake.remove();
});

async function preview(name: string): Promise<PreviewResult> {
  const recording = await recorded();
  checkRecording(name, recording);
  return buildPreview(recording, "key");
}

soakTest("a memory change in a profile restarts its VMs", async () => {
  await site.set({ ...base, "profiles.worker.memory": "224MiB" });
  const { model, hash } = await preview("memory");
  expect(hash?.hash).toMatch(/^[0-9a-f]{64}$/);
  expect(model.machines).toContainEqual(
    expect.objectContaining({ name: "kw1", effect: "restart" }),
  );
});

soakTest("a changed package is switched live", async () => {
  flake.setPackages({ "lab-app": "1.1", "lab-tool": "3" });
  try {
    const { model } = await preview("packages");
    expect(model.machines).toContainEqual(expect.objectContaining({ name: "kw1", effect: "live" }));
  } finally {
    flake.setPackages({ "lab-app": "1.0" });
  }
});

soakTest("a removed VM with a volume", async () => {
  await site.set({ ...base, "vms.kw2": undefined });
  const { model } = await preview("removed");
  expect(model.deletions.map(({ resource }) => resource)).toEqual([
    "Volume kw2-var",
    "MicroVm kw2",
    "NixClosure kw2",
  ]);
});

soakTest("a peak of memory above the limit of a host is a warning", async () => {
  const shrunk = { ...base, "hypervisors.hv1.memory": "448MiB", "vms.kc1.memory": "192MiB" };
  const warnings = async (changes: Record<string, string>): Promise<string> => {
    await site.set(changes);
    return JSON.stringify(buildPreview(await recorded(), "key").model.warnings);
  };
  expect(await warnings({ ...shrunk, "vms.kw1.memory": "256MiB" })).toMatch(
    /need 512 MiB .* is 448 MiB: kw1 .* change of kc1 first/,
  );
  expect(await warnings(shrunk)).not.toContain("during this run");
});

soakTest("drift", async () => {
  // The unit that removes the link `booted` stops a second after the VM, and the report names it.
  await on("hv1", "systemctl stop microvm@kw1 'microvm-*@kw1.service'");
  try {
    const { model } = await preview("drift");
    const running = { resource: "MicroVm kw1", path: "running", isRepaired: true };
    expect(model.drift).toContainEqual(expect.objectContaining(running));
  } finally {
    await on("hv1", "systemctl start microvm@kw1");
  }
});

soakTest("a dead hypervisor", async () => {
  await unreachableRoute("add");
  try {
    const { model } = await preview("dead");
    expect(model.unread.map(({ host }) => host)).toEqual(["hv2"]);
  } finally {
    await unreachableRoute("del");
  }
});

soakTest("a blocked step", async () => {
  const libvirtd = "libvirtd.socket libvirtd-ro.socket libvirtd-admin.socket libvirtd";
  // libvirtd can fail while it stops.
  await on("hv1", `systemctl stop ${libvirtd}; systemctl reset-failed libvirtd || true`);
  try {
    const { model } = await preview("blocked");
    expect(model.problems).toMatchObject([{ resource: "Hypervisor hv1", others: 0 }]);
    expect(model.problems[0]?.text).toMatch(/libvirtd is inactive/);
  } finally {
    await on("hv1", "systemctl start libvirtd");
  }
});

describe("a plan does not depend on the cache of evaluations", () => {
  const reportSchema = z.object({ hash: z.string(), counts: z.unknown(), deletions: z.unknown() });
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-caches-"));
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  /** Runs `pulumi-microvm` as on a machine with this cache, which is empty at first. */
  const withCache = (name: string, ...words: string[]): Promise<Ended> => {
    const cache = `XDG_CACHE_HOME=${join(directory, name)}`;
    return lab(["exec", "env", cache, process.execPath, MAIN, STACK, ...words]);
  };

  async function reportOf(preview: Promise<Ended>): Promise<z.infer<typeof reportSchema>> {
    const { code, stdout, text } = await preview;
    if (code !== 0) throw new Error(text);
    return reportSchema.parse(JSON.parse(stdout));
  }

  const evaluations = (cache: string): string[] =>
    readdirSync(join(directory, cache, "pulumi-microvm", "evaluations"));

  soakTest("apply accepts a cold preview with a warm cache, and the reverse", async () => {
    const isRunning = async (): Promise<unknown> =>
      (await state()).get("MicroVm kw2")?.outputs?.["running"];
    // With a cached evaluation, which leaves no provider of `command` in the state.
    await up();

    await site.set({ ...base, "vms.kw2.running": false });
    const cold = await reportOf(withCache("first", "preview", "--json"));
    expect(evaluations("first")).not.toEqual([]);
    await ok(withCache("first", "apply", "--hash", cold.hash));
    expect(await isRunning()).toBe(false);

    // The lab's own cache has this site.
    await site.set(base);
    const warm = await reportOf(program("preview", "--json"));
    expect(warm).toMatchObject({ counts: { create: 0, update: 1, delete: 0 }, deletions: [] });
    await ok(withCache("second", "apply", "--hash", warm.hash));
    expect(await isRunning()).toBe(true);
  });
});
