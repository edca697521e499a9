/** The remedies for volumes. */
import * as fs from "node:fs";
import type { WireMap } from "../../../src/base/wire";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakTest } from "../../selection";
import { IMAGE, STOPPED, box, expectData, operator, remove, useStack, withVar } from "./site";
import type { Site } from "./site";

useStack();

describe("a volume", () => {
  test("that would shrink keeps its size", async () => {
    await followRemedy(operator, {
      refused: withVar({ sizeMiB: 1 }),
      says: ["a volume never shrinks", "Set its size to 2 MiB or more"],
      steps: [withVar({ sizeMiB: 2 })],
    });
    expectData();
  });

  soakTest("grows after its VM has stopped", async () => {
    await followRemedy(operator, {
      refused: withVar({ sizeMiB: 3 }),
      says: ["cannot grow while its VM runs", "Revert the change, set running: false, and run up"],
      steps: [{ vm: STOPPED }, withVar({ sizeMiB: 3 })],
    });
    expect(fs.statSync(box.moved(IMAGE)).size).toBe(3 * 1024 * 1024);
    expectData();
  });

  soakTest("keeps its label", () =>
    followRemedy(operator, {
      refused: withVar({ label: "other" }),
      says: ["cannot be changed", "To keep it, set it in the site: label: kc1-var"],
      steps: [withVar({ label: "kc1-var" })],
    }),
  );

  soakTest("with a new name gets the label of its image", async () => {
    await followRemedy(operator, {
      refused: { volumes: { data: { image: IMAGE } } },
      says: ["is the image of volume kc1.var", "Set it in the site: label: kc1-var"],
      steps: [{ volumes: { data: { image: IMAGE, label: "kc1-var" } } }],
    });
    expectData();
  });

  soakTest("with onDelete: delete is retained before it gets a new name", async () => {
    await operator.up(withVar({ onDelete: "delete" }));
    const renamed = { volumes: { data: { image: IMAGE, label: "kc1-var" } } };
    await followRemedy(operator, {
      refused: renamed,
      says: ["has onDelete: delete", "Add kc1.var to the site again with onDelete: retain"],
      steps: [withVar({ onDelete: "retain" }), renamed],
    });
    expectData();
  });

  soakTest("that was retained returns with its image", async () => {
    await operator.up({ vm: null });
    await followRemedy(operator, {
      refused: withVar({ image: "/var/lib/microvms/kc1/new.img" }),
      says: ["has volume kc1.var with another image", `set image: ${IMAGE}`],
      steps: [withVar({ image: IMAGE })],
    });
    expectData();
  });

  soakTest("gets another path if an unknown file is at its own", async () => {
    box.write("microvms/kc1/data.img", "unknown");
    await followRemedy(operator, {
      refused: { volumes: { var: {}, data: {} } },
      says: ["no stack has a record of it", "set import: true", "use another image path"],
      steps: [{ volumes: { var: {}, data: { image: "/var/lib/microvms/kc1/new.img" } } }],
    });
    expect(fs.readFileSync(box.path("microvms/kc1/data.img"), "utf8")).toBe("unknown");
  });

  soakTest("is restored from a backup that was made before it grew", async () => {
    await operator.up({ vm: STOPPED });
    const backup = fs.readFileSync(box.moved(IMAGE));
    await operator.up(withVar({ sizeMiB: 3 }, STOPPED));
    fs.writeFileSync(box.moved(IMAGE), backup);
    const grown = withVar({ sizeMiB: 3 });
    await followRemedy(operator, {
      refused: grown,
      says: ["a part of it is missing", "remove /var/lib/pulumi-microvm/volumes/kc1.var.json"],
      steps: [remove("state/volumes/kc1.var.json"), grown],
    });
    expectData();
  });

  soakTest("is erased after its VM has stopped", async () => {
    const osd = (more: WireMap, vm: WireMap = {}): Site => ({
      vm,
      volumes: { var: {}, osd: { fsType: "none", label: "", ...more } },
    });
    await operator.up(osd({}));
    const image = box.path("microvms/kc1/osd.img");
    fs.writeFileSync(image, "old", { flag: "r+" });
    const wipe = /set wipe: "(\w+)"/.exec(await operator.refusal(osd({ wipe: "x" })))?.[1] ?? "";
    await followRemedy(operator, {
      refused: osd({ wipe }),
      says: ["cannot be erased while its VM runs", "set running: false, and run up"],
      steps: [osd({}, STOPPED), osd({ wipe })],
    });
    expect(fs.readFileSync(image).some((byte) => byte !== 0)).toBe(false);
    expectData();
  });

  soakTest("that was imported without a label keeps import: true", async () => {
    // With this key, the engine keeps the label that the import has found.
    const imported = { volumes: { var: {}, data: { label: "" } } };
    await operator.up(imported);
    await followRemedy(operator, {
      refused: { volumes: { var: {}, data: {} } },
      says: ["cannot be labelled while its VM runs", "or keep import: true"],
      steps: [imported],
    });
  });

  soakTest("that has left the site during interrupted work lets its VM start again", async () => {
    await operator.up({ vm: STOPPED, volumes: { var: {}, data: {} } });
    fs.mkdirSync(box.path("state/held/kc1"), { recursive: true });
    box.write("state/held/kc1/kc1.data", "growing\n");
    await followRemedy(operator, {
      refused: {},
      says: ["(kc1.data )", "set running: false for kc1 and run up before you start it"],
      steps: [{ vm: STOPPED }, {}],
    });
    expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(true);
  });
});

soakTest("the disk of an old Ceph cluster is erased, and only once", async () => {
  const osd = (more: WireMap, vm: WireMap = {}): Site => ({
    vm,
    volumes: { var: {}, osd: { fsType: "none", label: "", ...more } },
  });
  const image = box.path("microvms/kc1/osd.img");
  const label = `bluestore block device\n${"0".repeat(36)}\n`;
  const prepare = (): void => fs.writeFileSync(image, label, { flag: "r+" });
  await followProcedure(operator, [osd({}), prepare, osd({}, STOPPED)]);
  const wipe = /set wipe: "(\w+)"/.exec(await operator.refusal(osd({ wipe: "any" })))?.[1] ?? "";
  await followProcedure(operator, [osd({ wipe })]);
  expect(fs.readFileSync(image).some((byte) => byte !== 0)).toBe(false);
  await followProcedure(operator, [prepare, osd({ wipe }, STOPPED), osd({ wipe, sizeMiB: 3 })]);
  expect(fs.readFileSync(image, "utf8").slice(0, label.length)).toBe(label);
  expectData();
});
