/** Import: adopts running VMs in microvm.nix's layout that no stack has created. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { initFromInventory } from "../inventory";
import {
  STACK,
  bootId,
  expectNoChanges,
  failingUp,
  ok,
  on,
  preview,
  pulumi,
  state,
  up,
} from "../lab";
import { SiteCopy, ONLY_KW2 } from "../site";
import { soakTest } from "../../selection";

const site = new SiteCopy(false, ONLY_KW2);
const kw8 = {
  hypervisor: "hv2",
  profile: "worker",
  ip: "198.18.0.38",
  mac: "02:00:00:00:00:38",
  volumes: {
    var: { size: "64MiB", mountPoint: "/var/lib/data", onDelete: "delete" },
    extra: { size: "16MiB", image: "/var/lib/extra/extra.img", onDelete: "delete" },
  },
};
/** As `init` describes it. */
const imported = {
  ...{ hypervisor: "hv2", import: true, ip: kw8.ip, mac: kw8.mac, vcpu: 1, memory: "192MiB" },
  volumes: {
    extra: { size: "16MiB", label: "kw8-extra", image: kw8.volumes.extra.image },
    var: { size: "64MiB", label: "kw8-var", mountPoint: "/var/lib/data" },
  },
};

beforeAll(async () => {
  // The reset of the lab does not know this directory.
  await on("hv2", "rm -rf /var/lib/extra");
  await site.converge({ "vms.kw8": kw8 });
  await forget();
});

afterAll(() => site.release());

/**
 * Leaves the VM as `microvm -c` would: without a record, without state, without a toplevel link.
 */
async function forget(): Promise<void> {
  for (const [name, { urn }] of [...(await state())].reverse()) {
    if (!name.endsWith(" kw8") && !name.includes(" kw8-")) continue;
    if (name.startsWith("pulumi-microvm")) continue;
    await ok(pulumi("state", "delete", urn, "--yes", "--force", STACK));
  }
  await on(
    "hv2",
    "cd /var/lib/pulumi-microvm && rm vms/kw8.json volumes/kw8.*.json autostart/kw8 && " +
      "rm -r /nix/var/nix/gcroots/pulumi-microvm/kw8 /var/lib/microvms/kw8/toplevel",
  );
}

test("init describes the VM of an inventory as it runs, and names the others", async () => {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-import-"));
  try {
    writeFileSync(join(directory, "hosts"), "[vms]\nkw[8:9]\n[vms:vars]\nmicrovm_host=hv2\n");
    const printed = await initFromInventory(directory, "hosts");
    expect(printed).toMatch(/kw9 is left out: hv2 has no \S+kw9/);
    expect(printed).toMatch(/hv2 has \S+kw2, but the inventory does not list it/);
    const written = readFileSync(join(directory, "pulumi/stacks/prod.yaml"), "utf8");
    expect(parse(written)).toHaveProperty("vms", { kw8: imported });
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("import: true adopts the VM and its volumes without a stop of the VM", async () => {
  const before = await bootId("kw8");
  await site.set({ "vms.kw8": imported });
  const planned = await preview();
  expect(planned["MicroVm kw8"]?.op).toMatch(/import|update/);
  expect(await on("hv2", "ls /var/lib/pulumi-microvm/vms")).not.toContain("kw8");
  await up();
  await expectNoChanges();
  expect(await bootId("kw8")).toBe(before);
  expect((await state()).get("MicroVm kw8")?.outputs).toMatchObject({
    running: true,
    ownership: "owned",
  });
  expect((await state()).get("Volume kw8-extra")?.outputs).toMatchObject({
    sizeMiB: 16,
    status: "ready",
  });
});

soakTest("other changes of the VM are applied only after import: true is removed", async () => {
  const before = await bootId("kw8");
  await site.set({ "vms.kw8": { ...kw8, import: true, restart: "later", memory: "208MiB" } });
  await up();
  expect(await bootId("kw8")).toBe(before);
  await site.set({ "vms.kw8": kw8 });
  await up();
  expect(await bootId("kw8")).toBe(before);
  await site.set({ "vms.kw8": { ...kw8, restart: "now" } });
  await up();
  expect(await bootId("kw8")).not.toBe(before);
  await expectNoChanges();
});

describe("an import is refused, or undone", () => {
  soakTest("a VM that does not run its installed runner is not imported", async () => {
    await site.set({ "vms.kw8": kw8 });
    await forget();
    const before = await bootId("kw8");
    await on(
      "hv2",
      "cd /var/lib/microvms/kw8 && cp -P current keep && " +
        "ln -sfn $(readlink ../kw2/current) current",
    );
    await site.set({ "vms.kw8": { ...kw8, import: true } });
    expect(await failingUp()).toMatch(/hv2\/kw8 runs .* it cannot be imported as it is/);
    await on("hv2", "cd /var/lib/microvms/kw8 && mv -T keep current");
    await up();
    expect(await bootId("kw8")).toBe(before);
    await expectNoChanges();
  });

  soakTest(
    "an import is undone in the state, as the guide says; the VM goes on running",
    async () => {
      const running = "systemctl show --property InvocationID --property ActiveState microvm@kw8";
      const before = await on("hv2", running);
      expect(before).toContain("ActiveState=active");
      const all = await state();
      for (const name of ["MicroVm kw8", "NixClosure kw8", "Volume kw8-var", "Volume kw8-extra"]) {
        await ok(pulumi("state", "delete", all.get(name)?.urn ?? "", "--yes", STACK));
      }
      await site.reset();
      await up();
      await expectNoChanges();
      expect(await on("hv2", running)).toBe(before);

      // The records on the hypervisor still belong to this stack.
      await site.set({ "vms.kw8": { ...kw8, import: true } });
      await up();
      expect(await on("hv2", running)).toBe(before);
    },
  );
});
