/** A backup has the files of one moment, whatever the app does before and after its pause. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { join } from "node:path";
import { NotOneMoment } from "../../../src/backups/agent/moment/job";
import type { CaptureJob, CaptureVolume } from "../../../src/backups/agent/moment/job";
import { describeFiles, sh, useAgentBench } from "./bench";

type WhilePaused = CaptureJob<CaptureVolume>["whilePaused"];

const makeBench = useAgentBench();

const FILES = String.raw`
  chown 70:70 .; chmod 750 .
  mkdir -p photos/2026 wal empty gone/deep becomes-file
  for n in 1 2 3; do echo "photo $n" >photos/2026/$n.jpg; done
  head -c 300000 /dev/urandom >app.db; chown 70:71 app.db; chmod 640 app.db
  echo one >wal/1; echo two >wal/2; echo deep >gone/deep/file; echo file >becomes-directory
  echo odd >$'odd \xff\xfe\n-name'; echo odd >'-$HOME *'; echo same >same-time
  ln photos/2026/1.jpg favourite; ln -s /etc outside; mkfifo pipe`;

const CHANGES = String.raw`
  echo commit >>app.db; echo three >wal/3; rm -r wal/1 gone
  rm becomes-directory outside; mkdir -m 700 becomes-directory outside; echo new >outside/passwd
  rmdir becomes-file; echo new >becomes-file; mkdir -p new/empty; chown 5:5 new/empty
  touch -r same-time ../time; echo SAME >same-time; touch -r ../time same-time
  echo more >>$'odd \xff\xfe\n-name'; chmod 600 photos/2026/2.jpg; ln -s app.db link`;

const LATER = "echo later | tee -a app.db wal/2 photos/2026/3.jpg >wal/4; rm -r favourite empty";

const small = (size: string) => `mount -t tmpfs -o size=${size} tmpfs disk`;
const XFS = "truncate -s 400M image; mkfs.xfs -q image; mount -o loop image disk";

test.concurrent("quiet files need no pause, and come back with owners and modes", async () => {
  const { volume, backUp, restore } = makeBench(FILES);
  const { captured, atPause, snapshot } = await backUp();
  expect({ captured, atPause }).toEqual({ captured: { kind: "live" }, atPause: undefined });
  expect((await restore(snapshot)).files).toBe(describeFiles(volume));
});

test.concurrent("files that change before and after the pause are those of the pause", async () => {
  const { volume, backUp, restore } = makeBench(FILES);
  const quiet = () => statSync(join(volume, "-$HOME *"), { bigint: true }).ctimeNs;
  const before = quiet();
  const { captured, atPause, snapshot } = await backUp({ beforePause: CHANGES, afterPause: LATER });
  expect(captured).toEqual({ kind: "moment" });
  expect((await restore(snapshot)).files).toBe(atPause);
  expect(describeFiles(volume)).not.toBe(atPause);
  expect(quiet()).toBe(before);
});

test.concurrent("a renamed directory is copied with its files", async () => {
  const { backUp, restore } = makeBench(FILES);
  const script = { beforePause: "rm favourite; mv photos pictures; mv wal photos" };
  const { captured, atPause, snapshot } = await backUp(script);
  expect(captured).toEqual({ kind: "moment" });
  expect((await restore(snapshot)).files).toBe(atPause);
});

test.concurrent(
  "names stay linked, however many there are, and whichever has changed",
  async () => {
    const long = "n".repeat(200);
    const { backUp, restore } =
      makeBench(`mkdir a old; for n in $(seq 400); do echo >a/${long}$n; done
    echo 1 >quiet; ln quiet old/quiet; echo 2 >still; ln still also`);
    const { captured, atPause, snapshot } = await backUp({
      beforePause: "mkdir b; ln a/* b; mv old new",
    });
    expect(captured).toEqual({ kind: "moment" });
    expect((await restore(snapshot)).files).toBe(atPause);
  },
);

test.concurrent("the view needs no room for the quiet files", async () => {
  const { backUp, restore } = makeBench("head -c 12M /dev/zero >film; echo 1 >db", small("16M"));
  const { captured, atPause, snapshot } = await backUp({ beforePause: "echo 2 >db" });
  expect(captured).toEqual({ kind: "moment" });
  expect((await restore(snapshot)).files).toBe(atPause);
});

test.concurrent("a disk with 18 % free still takes a small copy", async () => {
  const { backUp } = makeBench("head -c 13400K /dev/zero >film; echo 1 >db", small("16M"));
  expect((await backUp({ beforePause: "echo 2 >db" })).captured).toEqual({ kind: "moment" });
});

test.concurrent("on XFS, it needs no room for the changed files either", async () => {
  const { backUp, restore } = makeBench("head -c 200M /dev/zero >db", XFS);
  const script = { beforePause: "echo 2 >>db", afterPause: "echo 3 >>db" };
  const { captured, atPause, snapshot } = await backUp(script);
  expect(captured).toEqual({ kind: "moment" });
  expect((await restore(snapshot)).files).toBe(atPause);
});

test.concurrent("blocks that XFS allocates during the pause are no write", async () => {
  const { backUp, volume } = makeBench("touch db", XFS);
  const whilePaused: WhilePaused = (_, work) => {
    sh("for n in $(seq 200); do echo | dd of=db bs=64K seek=$n conv=notrunc 2>&1; done", volume);
    return work(new AbortController().signal);
  };
  const { captured } = await backUp({ beforePause: "echo 2 >>db", job: { whilePaused } });
  expect(captured).toEqual({ kind: "moment" });
});

describe("without room for a copy", () => {
  const makeFull = () => makeBench("head -c 12M /dev/zero >db", small("16M"));
  const beforePause = "echo 2 >>db";

  test.concurrent("the pause lasts through a second backup", async () => {
    const { backUp, restore } = makeFull();
    const { captured, atPause, snapshot } = await backUp({ beforePause });
    expect(captured).toEqual({ kind: "paused" });
    expect((await restore(snapshot)).files).toBe(atPause);
  });

  test.concurrent("so it does if the copy would leave the apps no room to write", async () => {
    const { backUp } = makeBench("head -c 6700K /dev/zero >db", small("16M"));
    expect((await backUp({ beforePause })).captured).toEqual({ kind: "paused" });
  });

  test.concurrent("a later write through mmap, which changes no time, is in it", async () => {
    const { volume, backUp, restore } = makeFull();
    const program = `import mmap, sys
file = open("db", "r+b")
data = mmap.mmap(file.fileno(), 0)
for line in sys.stdin:
    data[0:1] = line[0].encode()
    print(flush=True)`;
    const app = spawn("python3", ["-c", program], { cwd: volume });
    const write = async (letter: string) => {
      app.stdin.write(`${letter}\n`);
      await once(app.stdout, "data");
    };
    await write("A");
    // tmpfs never writes a page back, so only the first write changes the file's times.
    const aroundLivePass = async (pass: () => Promise<void>) => {
      sh("touch db", volume);
      await pass();
      await write("B");
    };
    const { captured, snapshot } = await backUp({ aroundLivePass }).finally(() => app.kill());
    expect(captured).toEqual({ kind: "paused" });
    expect(sh("head -c 1 db", (await restore(snapshot)).directory)).toBe("B");
  });

  test.concurrent("a writer that is not paused makes the backup incomplete", async () => {
    const script = { beforePause, whilePaused: "echo 3 >>db", isPersistent: true };
    const { captured, rounds } = await makeFull().backUp(script);
    expect(rounds).toBe(3);
    const cause = "./db has changed while its pods were paused";
    expect(captured).toEqual({ kind: "live", fault: "writer", cause });
  });

  test.concurrent("the limit of the pause is reported as a lack of room", async () => {
    const bench = makeFull();
    const limit = new AbortController();
    const until = bench.worker.restic.until.bind(bench.worker.restic);
    const whilePaused: WhilePaused = (_, work) => {
      jest.spyOn(bench.worker.restic, "until").mockImplementation((signal) => {
        limit.abort(new NotOneMoment("pause", "too long"));
        return until(signal);
      });
      return work(limit.signal);
    };
    const { captured } = await bench.backUp({ beforePause, job: { whilePaused } });
    expect(captured).toMatchObject({ kind: "live", fault: "room" });
  });
});

test.concurrent("at the limit of the pause, the live snapshot is kept as incomplete", async () => {
  const { backUp, restore } = makeBench("echo 1 >db");
  const whilePaused = () => Promise.reject(new NotOneMoment("pause", "too long"));
  const { captured, snapshot } = await backUp({ beforePause: "echo 2 >db", job: { whilePaused } });
  expect(captured).toEqual({ kind: "live", fault: "pause", cause: "too long" });
  expect(sh("cat db", (await restore(snapshot)).directory)).toBe("1\n");
});

test.concurrent("a pod that starts during the pause costs only a repeat", async () => {
  const { volume, backUp, restore } = makeBench("echo 1 >log");
  const whilePaused: WhilePaused = (_, work) => {
    const done = work(new AbortController().signal);
    // The time of a file can lag by a tick of the clock.
    sh(
      "for n in 1 2 3; do touch ../tick; until [ job -nt ../tick ]; do touch job; done; done",
      volume,
    );
    return done;
  };
  const script = { beforePause: "echo 2 >log", job: { whilePaused } };
  const { captured, rounds, snapshot } = await backUp(script);
  expect({ captured, rounds }).toEqual({ captured: { kind: "live" }, rounds: 2 });
  expect((await restore(snapshot)).files).toBe(describeFiles(volume));
});

test.concurrent("a volume that is unmounted meanwhile does not pass for an empty one", async () => {
  const { backUp } = makeBench("echo 1 >db");
  const { captured } = await backUp({ beforePause: "cd ..; mv volume old; mkdir volume" });
  const cause = "its volume was removed or unmounted meanwhile";
  expect(captured).toEqual({ fault: "error", cause });
});

test.concurrent("a file system inside the volume is not left out in silence", async () => {
  const { volume, backUp } = makeBench("mkdir media; mount -t tmpfs tmpfs media; echo 1 >media/1");
  const { captured } = await backUp().finally(() => sh("umount media", volume));
  expect(captured).toMatchObject({ fault: "unreadable", cause: "./media is another file system" });
});

describe("with excluded files", () => {
  const RECIPE = `mkdir pgdata cache; head -c 20M /dev/zero >app.db
    echo 1 | tee pgdata/1 cache/1 >dump
    echo 'Signature: 8a477f597d28d172789f06886806bc55' >cache/CACHEDIR.TAG`;
  const excludes = ["--exclude=/data/*/app.db*", "--exclude=pgdata", "--exclude-caches"];
  const writes = "echo 2 | tee -a app.db pgdata/1 >pgdata/2";

  test.concurrent("their changes need no pause", async () => {
    const result = await makeBench(RECIPE).backUp({ excludes, beforePause: writes });
    expect(result).toMatchObject({ captured: { kind: "live" }, atPause: undefined });
  });

  test.concurrent("they are not copied, and stay out of the view's snapshot", async () => {
    const { backUp, restore } = makeBench(RECIPE, small("32M"));
    const beforePause = `${writes}; echo 2 >dump; echo 2 >app.db-wal`;
    const { captured, snapshot } = await backUp({ excludes, beforePause });
    expect(captured).toEqual({ kind: "moment" });
    const { directory } = await restore(snapshot);
    expect(sh("find . -type f | sort; cat dump", directory)).toBe(
      "./cache/CACHEDIR.TAG\n./dump\n2\n",
    );
  });

  test.concurrent("a file that is no longer excluded is in the backup", async () => {
    const { volume, backUp, restore } = makeBench("mkdir d; touch d/.skip; echo 1 | tee db >d/1");
    const script = { excludes: ["--exclude-if-present=.skip"], beforePause: "rm d/.skip" };
    const { captured, snapshot } = await backUp(script);
    expect(captured.fault).toBeUndefined();
    expect((await restore(snapshot)).files).toBe(describeFiles(volume));
  });

  test.concurrent.each([
    ["small", "1K", 1],
    ["large", "17M", 2],
  ])("a %s directory that is away while restic runs is in it", async (_, size, expected) => {
    const { volume, backUp, restore } = makeBench(`mkdir export; truncate -s ${size} export/old`);
    const aroundLivePass = async (pass: () => Promise<void>) => {
      sh("rm -r export", volume);
      await pass();
    };
    const beforePause = "mkdir export; echo 2 | tee export/new >settings";
    const { captured, rounds, snapshot } = await backUp({ excludes, aroundLivePass, beforePause });
    expect({ fault: captured.fault, rounds }).toEqual({ rounds: expected });
    expect((await restore(snapshot)).files).toBe(describeFiles(volume));
  });

  test.concurrent("a backup that has none of the files is incomplete", async () => {
    const { captured } = await makeBench("echo 1 >app.db").backUp({ excludes });
    expect(captured).toMatchObject({ kind: "live", fault: "empty" });
    expect((await makeBench("mkdir d").backUp({ excludes })).captured).toEqual({ kind: "live" });
  });
});
