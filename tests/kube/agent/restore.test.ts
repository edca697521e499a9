/** The agent fills a volume, also from a damaged backup, and never fills the disk. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describeFiles, sh, useAgentBench } from "./bench";

const makeBench = useAgentBench();
const MIB = 2 ** 20;
const SMALL = "mount -t tmpfs -o size=16M tmpfs disk";

test.concurrent("a backup that does not fit is refused before anything is written", async () => {
  const { disk, backUp, restore } = makeBench("head -c 9M /dev/urandom >film", SMALL);
  const into = join(disk, "new");
  await expect(restore((await backUp()).snapshot, { bytes: 9 * MIB, into })).rejects.toMatchObject({
    reason: "no-room",
    what: "the backup for shop/db has 9MiB, but kw1 can spare only 4MiB",
  });
  expect(readdirSync(into)).toEqual([]);
});

test.concurrent.each([
  ["size=16M,nr_inodes=500", "seq 300 | xargs touch", 300, /300 files, .* only 12\d inodes$/],
  ["size=16M,nr_inodes=500", "seq 220 | xargs mkdir", 0, /too few inodes for them$/],
  ["size=16M,nr_inodes=500", "seq 300 | xargs mkdir", 0, /too few inodes for them$/],
  ["size=4M", "for n in $(seq 480); do echo $n >$n; done", 480, /too few blocks for them$/],
])("with %s, what `%s` has made leaves the disk its room", async (options, make, files, what) => {
  const { disk, backUp, restore } = makeBench(make, `mount -t tmpfs -o ${options} tmpfs disk`);
  const into = join(disk, "new");
  const restoring = restore((await backUp()).snapshot, { bytes: 4 * files, files, into });
  await expect(restoring).rejects.toMatchObject({ reason: "no-room" });
  await expect(restoring).rejects.toHaveProperty("what", expect.stringMatching(what));
  expect(readdirSync(into)).toEqual([]);
});

test.concurrent("a sparse file needs room only for its blocks", async () => {
  const { disk, volume, backUp, restore } = makeBench("truncate -s 40M a; echo end >>a", SMALL);
  const options = { bytes: 40 * MIB, files: 1, into: join(disk, "new") };
  expect((await restore((await backUp()).snapshot, options)).files).toBe(describeFiles(volume));
});

test.concurrent("the restored files survive a power cut", async () => {
  const mount = "truncate -s 16M image; mkfs.ext4 -q image; mount -o loop image disk";
  const { own, disk, volume, backUp, restore } = makeBench("seq 9999 >a; sync -f .", mount);
  const before = describeFiles(volume);
  await restore((await backUp()).snapshot, { into: join(disk, "new") });
  // The image has only what the file system has written to its disk.
  sh("cp image cut; umount disk; mount -o loop cut disk", own);
  expect(describeFiles(join(disk, "new"))).toBe(before);
});

test.concurrent("a repeated restore counts what it has written, and removes the rest", async () => {
  const { disk, volume, backUp, restore } = makeBench("head -c 6M /dev/urandom >film", SMALL);
  sh("mkdir new; head -c 5M volume/film >new/film; echo other >new/other", disk);
  const options = { bytes: 6 * MIB, into: join(disk, "new") };
  expect((await restore((await backUp()).snapshot, options)).files).toBe(describeFiles(volume));
});

test.concurrent("a damaged backup gives its intact files, and names the others", async () => {
  const { own, volume, backUp, restore } = makeBench(
    String.raw`mkdir d; for name in plain ' [a]* $HOME' $'line\nbreak' $'d/odd \xff'; do
      head -c 100000 /dev/urandom >"$name"; done; ln plain link`,
  );
  await backUp();
  const pack = sh("ls -S repository/data/*/* | head -n 1", own).trim();
  sh("echo intact | tee intact >d/intact", volume);
  const { snapshot } = await backUp();
  sh(`chmod +w ${pack}; head -c 400200 /dev/zero | dd of=${pack} conv=notrunc status=none`, own);
  const { losses, directory } = await restore(snapshot);
  expect(losses.items).toEqual([" [a]* $HOME", "d/odd \ufffd", "line\nbreak", "link", "plain"]);
  expect(sh("find . -type f | sort", directory)).toBe("./d/intact\n./intact\n");
});
