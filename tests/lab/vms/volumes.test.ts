/** Volumes: data is never lost. */
import {
  destroy,
  expectNoChanges,
  failingPreview,
  failingUp,
  on,
  previewText,
  up,
  expectNoChangesInSoak,
} from "../lab";
import { soakTest } from "../../selection";
import { SiteCopy, ONLY_KW2 } from "../site";

const site = new SiteCopy(false, ONLY_KW2);
const IMAGE = "/var/lib/microvms/kw2/var.img";
const WRITTEN = "/var/lib/data/written";
beforeAll(() => site.converge());
afterAll(() => site.release());

describe("a volume of a new VM", () => {
  const image = "/var/lib/microvms/kw6/var.img";
  const kw6 = (size: string, running: boolean, more: object = {}): Record<string, unknown> => ({
    "vms.kw6": {
      hypervisor: "hv2",
      profile: "worker",
      ip: "198.18.0.36",
      mac: "02:00:00:00:00:36",
      running,
      volumes: { var: { size, onDelete: "delete", ...more } },
    },
  });
  /** Size of the file system in the image, from its superblock. */
  const fileSystemBytes = (): Promise<string> =>
    on(
      "hv2",
      `dumpe2fs -h ${image} 2>/dev/null | ` +
        `awk '/^Block count:/ {n=$3} /^Block size:/ {s=$3} END {printf "%d", n*s}'`,
    );

  /** The state of kw6 after the autostart unit and a person start it during work on its image. */
  const startedWhileHeld = (): Promise<string> => {
    const holds = "/var/lib/pulumi-microvm/held/kw6";
    const autostart = "/var/lib/pulumi-microvm/autostart/kw6";
    return on(
      "hv2",
      `mkdir -p ${holds} && touch ${holds}/kw6.var ${autostart} && ` +
        "systemctl restart pulumi-microvm-autostart && systemctl start microvm@kw6 && " +
        `{ systemctl is-active microvm@kw6; rm -r ${holds} ${autostart}; }`,
    );
  };

  test("without a control socket, grows only while its VM is stopped, and keeps data", async () => {
    await site.set(kw6("64MiB", true));
    await up();
    await on("kw6", `echo precious > ${WRITTEN}; sync`);
    await site.set(kw6("96MiB", true));
    expect(await failingUp()).toMatch(/cannot grow while its VM runs/);
    await site.set(kw6("64MiB", false));
    await up();
    expect(await startedWhileHeld()).toBe("inactive");
    await site.set(kw6("96MiB", false));
    await up();
    expect(await on("hv2", `stat -c %s ${image}`)).toBe(String(96 * 1024 * 1024));
    expect(await fileSystemBytes()).toBe(String(96 * 1024 * 1024));
    await site.set(kw6("96MiB", true));
    await up();
    expect(await on("kw6", `cat ${WRITTEN}`)).toBe("precious");
    await expectNoChanges();
  });

  test("the preview refuses to shrink or replace it", async () => {
    await site.set(kw6("64MiB", true));
    const shrinks = /96 MiB cannot become 64 MiB: a volume never shrinks/;
    expect(await failingPreview()).toMatch(shrinks);
    await site.set(kw6("96MiB", true, { label: "other" }));
    expect(await failingPreview()).toMatch(/cannot be changed\. A volume is never replaced/);
    expect(await on("kw6", `cat ${WRITTEN}`)).toBe("precious");
  });
});

describe("the image of a running VM is replaced", () => {
  /** Runs a command of the refusal: 0 keeps the open file, 1 takes the file at the path. */
  async function choose(choice: 0 | 1, refusal: string): Promise<string> {
    expect(refusal).toMatch(/volume kw2\.var .* kw2 still writes to the previous file/);
    const commands = /Choose as root on hv2.*/.exec(refusal)?.[0].match(/(?<=: `)[^`]+/g) ?? [];
    await on("hv2", commands[choice] ?? "false");
    await up();
    await expectNoChangesInSoak();
    return on("kw2", `cat ${WRITTEN}`);
  }

  async function replaceBy(command: string): Promise<void> {
    await site.reset();
    await on("kw2", `echo earlier > ${WRITTEN}; sync`);
    await on("hv2", `cd /var/lib/microvms/kw2 && ${command}`);
    await on("kw2", `echo later > ${WRITTEN}; sync`);
  }
  afterEach(() => on("hv2", `rm -f ${IMAGE}.*`));

  test("a restart is refused, and the remedy keeps the data of the deleted file", async () => {
    await replaceBy("cp var.img copy && mv copy var.img");
    await site.set({ "vms.kw2.restart": "1" });
    expect(await choose(0, await failingUp())).toBe("later");
  });

  soakTest("the remedy moves the open file back", async () => {
    await replaceBy("mv var.img var.img.old && cp var.img.old var.img");
    expect(await choose(0, await failingPreview())).toBe("later");
  });

  soakTest("the other remedy takes the copy, which the VM's user gets", async () => {
    await replaceBy("mv var.img var.img.old && cp var.img.old var.img");
    expect(await choose(1, await failingPreview())).toBe("earlier");
    expect(await on("hv2", `stat -c %U:%G:%a ${IMAGE}`)).toBe("microvm:kvm:660");
  });
});

test("destroy keeps retained volumes, and the next up uses them again", async () => {
  await site.reset();
  await on("kw2", `echo kept > ${WRITTEN}; sync`);
  await destroy();
  expect(await on("hv2", `ls ${IMAGE}`)).toBe(IMAGE);
  expect(await on("hv2", "ls /var/lib/microvms/kw2/current 2>&1 || true")).toMatch(/No such file/);
  await up();
  expect(await on("kw2", `cat ${WRITTEN}`)).toBe("kept");
  await expectNoChangesInSoak();
});

describe("removal, adoption and erasure of a volume", () => {
  const kw4 = (volume: object): Record<string, unknown> => ({
    "vms.kw4": {
      hypervisor: "hv2",
      profile: "worker",
      ip: "198.18.0.34",
      mac: "02:00:00:00:00:34",
      running: false,
      volumes: {
        var: null,
        data: { size: "16MiB", fsType: "ext4", mountPoint: "/data", ...volume },
      },
    },
  });
  const image = "/var/lib/microvms/kw4/data.img";
  const gone = (): Promise<void> => site.reset();

  soakTest(
    "a raw disk is erased by the word that the preview names, with its VM stopped",
    async () => {
      const image = "/var/lib/microvms/kw2/osd.img";
      const disk = { size: "16MiB", fsType: "none", onDelete: "delete" };
      const want = (running: boolean, more: object): Promise<void> =>
        site.set({ "vms.kw2.volumes.osd": { ...disk, ...more }, "vms.kw2.running": running });
      await want(false, {});
      await up();
      await on("hv2", `echo of a former cluster | dd of=${image} conv=notrunc 2>/dev/null`);
      await want(true, {});
      await up();
      await want(true, { wipe: "now" });
      const named = /not erased, [^]*set wipe: "(\w+)"/.exec(await failingUp())?.[1];
      await want(true, { wipe: named });
      expect(await failingUp()).toMatch(/cannot be erased while its VM runs/);
      await want(false, {});
      await up();
      await want(true, { wipe: named });
      const text = await previewText();
      expect(text).toMatch(/kw2\.osd: all data in \S+osd\.img is erased/);
      await up();
      expect(await on("hv2", `tr -d '\\0' <${image} | wc -c; stat -c %s ${image}`)).toBe(
        "0\n16777216",
      );
      await expectNoChanges();
      await site.reset();
      await up();
    },
  );

  test("an image without a record is not changed", async () => {
    await on("hv2", `mkdir -p /var/lib/microvms/kw4; echo foreign > ${image}`);
    await site.set(kw4({ onDelete: "delete" }));
    expect(await failingUp()).toMatch(/exists, but no stack has a record of it/);
    expect(await on("hv2", `cat ${image}`)).toBe("foreign");
    await on("hv2", `rm ${image}`);
  });

  soakTest("onDelete: delete removes it", async () => {
    await site.set(kw4({ onDelete: "delete" }));
    await up();
    expect(await on("hv2", `blkid -o value -s TYPE ${image}`)).toBe("ext4");
    await gone();
    await up();
    expect(await on("hv2", `ls ${image} 2>&1 || true`)).toMatch(/No such file/);
  });

  test("onDelete: trash can be undone by hand, and delete removes the image", async () => {
    await site.set(kw4({ onDelete: "trash" }));
    await up();
    const uuid = await on("hv2", `blkid -o value -s UUID ${image}`);
    await gone();
    await up();
    await on(
      "hv2",
      `cd /var/lib/pulumi-microvm/trash && mkdir -p $(dirname ${image}) && ` +
        `mv kw4.data-*.img ${image} && mv kw4.data-*.json ../volumes/kw4.data.json`,
    );
    await site.set(kw4({ onDelete: "delete" }));
    await up();
    expect(await on("hv2", `blkid -o value -s UUID ${image}`)).toBe(uuid);
    await gone();
    await up();
    expect(await on("hv2", `ls ${image} 2>&1 || true`)).toMatch(/No such file/);
    await expectNoChangesInSoak();
  });

  test("a lost record is written again, and the image is not changed", async () => {
    await site.set(kw4({ onDelete: "delete" }));
    await up();
    const uuid = await on("hv2", `blkid -o value -s UUID ${image}`);
    await on("hv2", "rm /var/lib/pulumi-microvm/volumes/kw4.data.json");
    await up();
    expect(await on("hv2", `blkid -o value -s UUID ${image}`)).toBe(uuid);
    await expectNoChanges();
  });

  test("an image with unexpected content is not formatted", async () => {
    await site.set(kw4({ onDelete: "delete" }));
    await up();
    await on(
      "hv2",
      `dd if=/dev/zero of=${image} bs=1M count=1 conv=notrunc 2>/dev/null; ` +
        `sed -i 's/"phase":"ready"/"phase":"growing"/' ` +
        `/var/lib/pulumi-microvm/volumes/kw4.data.json`,
    );
    const before = await on("hv2", `cksum < ${image}`);
    expect(await failingUp()).toMatch(/it is never formatted again/);
    expect(await on("hv2", `cksum < ${image}`)).toBe(before);
  });
});
