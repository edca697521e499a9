/** Volumes: data is never lost. Each case has its own volume, so that one run checks several. */
import { Gate, killedAt } from "../kill";
import {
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
import { documented } from "../../troubleshooting";

const site = new SiteCopy(false, { ...ONLY_KW2, "vms.kw2.volumes.var.size": "96MiB" });
const IMAGE = "/var/lib/microvms/kw2/var.img";
const WRITTEN = "/var/lib/data/written";
const RECORDS = "/var/lib/pulumi-microvm/volumes";

/** The volume of kw2 before it grows. */
const SMALL = { "vms.kw2.volumes.var.size": "64MiB" };

const volume = (name: string, more: object = {}): Record<string, object> => ({
  [name]: { size: "16MiB", mountPoint: `/${name}`, onDelete: "delete", ...more },
});

/** A VM that never runs. `more` adds or replaces volumes. */
const kw4 = (more: object = {}): Record<string, unknown> => ({
  "vms.kw4": {
    hypervisor: "hv2",
    profile: "worker",
    ip: "198.18.0.34",
    mac: "02:00:00:00:00:34",
    running: false,
    volumes: {
      var: null,
      ...volume("large", { size: "32MiB" }),
      ...volume("damaged"),
      ...volume("missing"),
      ...more,
    },
  },
});
const LEAVING = { ...volume("deleted"), ...volume("trashed", { onDelete: "trash" }) };

/** Runs a command in the directory of kw4's images. */
const inKw4 = (command: string): Promise<string> =>
  on("hv2", `cd /var/lib/microvms/kw4 && ${command}`);
const uuidOf = (name: string): Promise<string> => inKw4(`blkid -o value -s UUID ${name}.img`);

beforeAll(async () => {
  await site.converge({ ...SMALL, ...kw4(LEAVING) });
  await on("kw2", `echo precious > ${WRITTEN}; sync`);
});
afterAll(() => site.release());

describe("up refuses a volume", () => {
  const images = (): Promise<string> => inKw4(`cksum *.img && stat -c %s ${IMAGE}`);
  let before: string;
  let text: string;

  beforeAll(async () => {
    await inKw4(
      `echo foreign >foreign.img && mv missing.img missing.kept && cp -p damaged.img damaged.kept &&
       dd if=/dev/zero of=damaged.img bs=1M count=1 conv=notrunc 2>/dev/null`,
    );
    before = await images();
    await site.set(kw4({ ...LEAVING, ...volume("large"), ...volume("foreign") }));
    text = await failingUp("--continue-on-error");
  });
  afterAll(() =>
    inKw4("rm foreign.img && mv missing.kept missing.img && mv damaged.kept damaged.img"),
  );

  test.each([
    ["that would shrink", /kw4\.large .* 32 MiB cannot become 16 MiB: a volume never shrinks/],
    ["that would grow without a control socket", /kw2\.var .* cannot grow while its VM runs/],
    ["whose image has no record", /kw4\.foreign .* exists, but no stack has a record of it/],
    ["and names the remedy for that image", /import: true/],
    ["whose image is missing", /kw4\.missing .* was created earlier and is missing now/],
    ["whose image has unexpected content", /kw4\.damaged .* it is never formatted again/],
  ])("%s", (_, refusal) => expect(text).toMatch(refusal));

  test("and changes no image", async () => {
    expect(await images()).toBe(before);
  });
});

test("the preview refuses to replace a volume", async () => {
  await site.set({ ...SMALL, ...kw4({ ...LEAVING, ...volume("missing", { label: "other" }) }) });
  expect(await failingPreview()).toMatch(/cannot be changed\. A volume is never replaced/);
});

describe("kw2 stops, two volumes leave the site, and one has lost its record", () => {
  let uuids: Record<"large" | "trashed", string>;

  beforeAll(async () => {
    uuids = { large: await uuidOf("large"), trashed: await uuidOf("trashed") };
    await on("hv2", `rm ${RECORDS}/kw4.large.json`);
    await site.set({ ...SMALL, "vms.kw2.running": false, ...kw4() });
    await up();
  });

  test("the record is written again, and the image is not changed", async () => {
    expect(await on("hv2", `ls ${RECORDS}`)).toContain("kw4.large.json");
    expect(await uuidOf("large")).toBe(uuids.large);
  });

  test("onDelete: delete removes the image, and trash moves it", async () => {
    expect(await inKw4("echo *.img")).toBe("damaged.img large.img missing.img");
    expect(await on("hv2", "cd /var/lib/pulumi-microvm/trash && echo *.img")).toMatch(
      /^kw4\.trashed-\S+$/,
    );
  });

  test("neither autostart nor a person starts a VM during work on its image", async () => {
    const holds = "/var/lib/pulumi-microvm/held/kw2";
    const autostart = "/var/lib/pulumi-microvm/autostart/kw2";
    const state = await on(
      "hv2",
      `mkdir -p ${holds} && touch ${holds}/kw2.var ${autostart} && ` +
        "systemctl restart pulumi-microvm-autostart && systemctl start microvm@kw2 && " +
        `{ systemctl is-active microvm@kw2; rm -r ${holds} ${autostart}; }`,
    );
    expect(state).toBe("inactive");
  });

  describe("then the volume of kw2 grows, and the trash is undone by hand", () => {
    beforeAll(async () => {
      const trash = "/var/lib/pulumi-microvm/trash/kw4.trashed-*";
      await inKw4(`mv ${trash}.img trashed.img && mv ${trash}.json ${RECORDS}/kw4.trashed.json`);
      await site.set(kw4(volume("trashed")));
      await up();
    });

    test("the image and its file system have grown, and keep their data", async () => {
      const fileSystemBytes =
        `dumpe2fs -h ${IMAGE} 2>/dev/null | ` +
        `awk '/^Block count:/ {n=$3} /^Block size:/ {s=$3} END {printf "%d", n*s}'`;
      expect(await on("hv2", `stat -c %s ${IMAGE}`)).toBe(String(96 * 1024 * 1024));
      expect(await on("hv2", fileSystemBytes)).toBe(String(96 * 1024 * 1024));
      expect(await on("kw2", `cat ${WRITTEN}`)).toBe("precious");
    });

    test("the volume from the trash has its image, and the preview is empty", async () => {
      expect(await uuidOf("trashed")).toBe(uuids.trashed);
      await expectNoChanges();
    });
  });
});

describe("the image of a running VM is replaced", () => {
  /** Runs a command of the refusal: 0 keeps the open file, 1 takes the file at the path. */
  async function choose(choice: 0 | 1, refusal: string): Promise<string> {
    expect(refusal).toMatch(/volume kw2\.var .* kw2 still writes to the previous file/);
    expect(refusal).toMatch(documented("replaced image"));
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

test("destroy keeps a retained volume, also if it is killed; the next up uses it", async () => {
  await site.reset();
  await on("kw2", `echo kept > ${WRITTEN}; sync`);
  const gate = new Gate("hv2");
  await gate.install();
  await killedAt(gate, "keeping volume kw2.var", "destroy").finally(() => gate.remove());
  expect(await on("hv2", `ls ${IMAGE}`)).toBe(IMAGE);
  expect(await on("hv2", "ls /var/lib/microvms/kw2/current 2>&1 || true")).toMatch(/No such file/);
  await up();
  expect(await on("kw2", `cat ${WRITTEN}`)).toBe("kept");
  await expectNoChangesInSoak();
});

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
