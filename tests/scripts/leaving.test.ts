/**
 * Volumes leave the site. With `updatePolicy: onNextBoot`, their VM keeps the disks until it
 * restarts. Their images are then kept, as with `onDelete: retain`.
 */
import { existsSync, readFileSync } from "node:fs";
import { parseRecord } from "../../src/base/record";
import { checkOwnership } from "../../src/base/ownership";
import { ours, volume } from "./operations";
import { World, programOf } from "./world";

jest.setTimeout(600_000);

let world: World;
const LEFT = ["trash", "delete"] as const;
const images = (): string[] =>
  LEFT.filter((name) => existsSync(world.box.path(`microvms/kc1/${name}.img`)));
const volumeUrn = (name: string): string => `urn:pulumi:lab::model::microvm:index:Volume::${name}`;
const sizes = { retain: 1, trash: 0, delete: 0 };

let restore: () => void;

beforeAll(async () => {
  world = new World();
  await world.start();
  restore = world.snapshot("started");
});
beforeEach(() => restore());
afterAll(() => world.stop());

test("the up that restarts the VM without them removes them", async () => {
  await world.up({ ...world.site, sizes });
  expect(images()).toEqual([]);
  expect(world.lab.warnings).toEqual([]);
  await world.check();
  await world.expectConverged();
});

describe("while their VM runs with them", () => {
  beforeAll(async () => {
    restore();
    await world.up({ ...world.site, updatePolicy: "onNextBoot", sizes });
    expect(images()).toEqual(LEFT);
    await world.expectConverged();
    restore = world.snapshot("left");
  });

  test("they are kept, with one warning for each", () => {
    expect(world.lab.warnings).toHaveLength(LEFT.length);
    for (const name of LEFT) {
      const warning = world.lab.warnings.find((one) => one.includes(`/kc1/${name}.img`));
      expect(warning).toMatch(/ was kept, because kc1 still runs with it, despite onDelete: /);
      expect(warning).toMatch(new RegExp(`: pulumi-microvm purge kc1\\.${name}$`));
      const text = readFileSync(world.box.path(`state/volumes/kc1.${name}.json`), "utf8");
      const record = world.box.movedBack(text);
      expect(parseRecord(record)).toMatchObject({ onDelete: "retain", phase: "retained" });
      expect(checkOwnership(record, { urn: volumeUrn(name) })).toBe("owned");
    }
  });

  test("nothing removes them after the restart", async () => {
    world.restartVm();
    expect(await world.lab.preview(programOf(world.site))).toEqual([]);
    await world.up({ ...world.site, restart: "1" });
    await world.destroy();
    expect(images()).toEqual(LEFT);
    await world.check();
  });

  test("purge removes them only after the restart", () => {
    const { box } = world;
    const owner = ours(volumeUrn("trash"));
    const image = box.path("microvms/kc1/trash.img");
    const purge = () =>
      box.run(
        "volume-remove",
        volume(box, { owner, image, key: "kc1.trash", on_delete: "delete" }),
      );
    const { code, output } = purge();
    expect(code).toBe(1);
    expect(output).toMatch(/is in use/);
    expect(images()).toEqual(LEFT);
    world.restartVm();
    expect(purge()).toMatchObject({ code: 0 });
    expect(images()).toEqual(["delete"]);
  });

  test("they keep their data if the site has them again", async () => {
    await world.up({ ...world.site, sizes: { retain: 1, trash: 1, delete: 1 } });
    world.restartVm();
    await world.up(world.site);
    expect(images()).toEqual(LEFT);
    await world.check();
    await world.expectConverged();
  });
});
