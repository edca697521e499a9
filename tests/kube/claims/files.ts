/** `pvc files` lists a backup, and fetches a part of it. */
import {
  mkdtempSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { cluster } from "./harness";
import { BackupNamespace, readFiles, snapshotIds } from "./namespace";

const ODD = ["-r", "a b: [1]* $HOME\\ é", "two\nlines\u001b[31m"];

async function createWithFiles(name: string, files: Record<string, string>) {
  const space = await BackupNamespace.create(name);
  const directory = await space.addClaim("data", { ...files, "etc/app.conf": "first" });
  symlinkSync("app.conf", join(directory, "etc/link"));
  await space.backUp();
  const home = mkdtempSync(join(cluster.directory, "home-"));
  const fetch = (path: string, output: string, exitCode = 0) =>
    space.run(["pvc", "files", "-o", join(home, output), "--", `${name}/data`, path], exitCode);
  return { space, home, fetch };
}

export function testFiles() {
  test.concurrent("files lists and fetches a file, a directory, or everything", async () => {
    const files = { "etc/deep/key": "key", etcetera: "other" };
    const { space, home, fetch } = await createWithFiles("browse", files);
    await space.write("data", { "etc/app.conf": "second" });
    await space.backUp();
    const listed = async (words: string) =>
      (await space.run(`pvc files browse/data${words}`))
        .match(/(?<=UTC {2}).*/g)
        ?.map((one) => one.trim());
    const etc = ["etc/", "6  etc/app.conf", "etc/deep/", "3  etc/deep/key", "etc/link"];
    expect(await listed("")).toEqual([...etc, "5  etcetera"]);
    expect(await listed(" /etc/")).toEqual(etc);

    await fetch("./etc/app.conf", "file");
    expect(readFileSync(join(home, "file"), "utf8")).toBe("second");
    expect(statSync(join(home, "file")).mode & 0o777).toBe(0o600);
    await fetch("etc", "directory");
    expect(readFiles(join(home, "directory"))).toEqual({ "app.conf": "second", "deep/key": "key" });
    expect(readlinkSync(join(home, "directory/link"))).toBe("app.conf");

    const [first] = snapshotIds(await space.run("pvc list browse/data"));
    await space.run(`pvc files browse/data --snapshot ${first} -o ${home}/all`);
    expect(readFiles(join(home, "all"))).toEqual({ ...files, "etc/app.conf": "first" });
  });

  test.concurrent("list and files need only the bucket", async () => {
    const { space, home } = await createWithFiles("no-cluster", {});
    const down = { request: () => Promise.reject(new Error("no controller answers")) };
    const agents = { ...space.agents, run: down.request };
    const run = async (line: string) => {
      const { code, text } = await cluster.run(line.split(" "), agents, down);
      expect([code, text]).toEqual([0, expect.stringContaining("only the bucket is read")]);
      return text;
    };
    expect(await run("pvc list")).toContain("no-cluster/data: 1 backup");
    expect(await run("pvc list no-cluster/data")).toMatch(/bytes {2}complete\n$/);
    const runs = await run("pvc list no-cluster");
    expect(runs).toMatch(/UTC {2}1 PVC {2}1 file, 5 bytes {2}complete {2}one moment\n$/);
    await run(`pvc files no-cluster/data --snapshot ${snapshotIds(runs).join()} -o ${home}/all`);
    expect(readFiles(join(home, "all"))).toEqual({ "etc/app.conf": "first" });
  });

  test.concurrent("files puts a file back, and asks before it replaces one", async () => {
    const { space } = await createWithFiles("put-back", { lost: "lost" });
    rmSync(join(await space.write("data", { "etc/app.conf": "broken", new: "new" }), "lost"));
    const putBack = (words: string, exitCode = 0) =>
      space.run(`pvc files put-back/data --put-back ${words}`, exitCode);
    expect(await putBack("lost")).toContain("put-back/data has lost of the backup");
    expect(await putBack("etc/app.conf", 2)).toContain("--yes");
    expect(await putBack("/", 2)).toContain("pvc restore put-back/data");
    expect(await space.read("data")).toMatchObject({ "etc/app.conf": "broken" });
    await putBack("etc/app.conf --yes");
    expect(await space.read("data")).toEqual({ "etc/app.conf": "first", lost: "lost", new: "new" });
  });

  test.concurrent("files takes odd names, and prints no control character", async () => {
    const files = Object.fromEntries(ODD.map((name) => [`${name}/${name}`, name]));
    const { space, home, fetch } = await createWithFiles("odd-names", files);
    expect(await space.run("pvc files odd-names/data")).toMatch(
      /^Files .*\n(\d{4}-[^\p{Cc}]*\n){9}$/u,
    );
    for (const [index, name] of ODD.entries()) {
      await fetch(`${name}/${name}`, `file${index}`);
      expect(readFileSync(join(home, `file${index}`), "utf8")).toBe(name);
      await fetch(name, `directory${index}`);
      expect(readFiles(join(home, `directory${index}`))).toEqual({ [name]: name });
    }
  });

  test.concurrent("files replaces nothing, and leaves nothing if it fails", async () => {
    const { space, home, fetch } = await createWithFiles("no-fetch", {});
    await fetch("etc/app.conf", "kept");
    expect(await fetch("etc", "kept", 2)).toContain("kept exists already");
    expect(await fetch("etc", "missing/new", 2)).toContain("missing is not a directory");
    expect(await fetch("etc", "kept/new", 2)).toContain("kept is not a directory");
    expect(await fetch("etc/link", "new", 1)).toMatch(/is a symlink[^]*its directory/);
    const refusal = await fetch("etc/typo", "new", 1);
    expect(await space.follow(refusal, "pvc files")).toContain("etc/app.conf");

    // restic's cache still has the names of the files.
    await space.sh('rm -r "$RESTIC_REPOSITORY"/data/*');
    for (const path of ["etc", "etc/app.conf"]) {
      expect(await fetch(path, "new", 1)).toMatch(/<data\/\w+>/);
    }
    expect(readdirSync(home)).toEqual(["kept"]);
  });
}
