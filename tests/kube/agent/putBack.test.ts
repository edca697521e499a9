/** The agent puts one path back into a volume whose app runs. */
import { Restic } from "../../../src/backups/clients/restic";
import { putBackPath } from "../../../src/backups/agent/putBack";
import { describeFiles, sh, useAgentBench } from "./bench";

const makeBench = useAgentBench();
const ODD = String.raw`d/e/ [a]*\ $HOME, `;
const FILES = `mkdir -p d/e ../outside; echo old | tee '${ODD}' d/e/f d/other >top; ln -s f d/e/link
  chown -hR 999:998 d; chmod 2750 d/e; chmod 640 d/e/f`;

async function prepare() {
  const bench = makeBench(FILES);
  const { snapshot } = await bench.backUp();
  const job = { snapshot, source: "db", title: "shop/db", isShared: false, bytes: 0, files: 0 };
  const putBack = (path: string, replaces = true, worker = bench.worker) =>
    putBackPath(worker, { ...job, directory: bench.volume, path, replaces });
  return { ...bench, putBack, before: describeFiles(bench.volume) };
}

test.concurrent.each([
  ["echo new >d/e/f; chown 0:0 d/e/f", "d/e/f"],
  [`rm '${ODD}'`, ODD],
  ["rm d/e/f; mkdir -p d/e/f/g", "d/e/f"],
  ["rm d/e/f; echo new >d/e/g; chmod 777 d/e", "d/e"],
  ["rm -r d/e; ln -s ../../outside d/e", "d/e"],
  ["rm d/e/f; ln -s ../../../outside/f d/e/f", "d/e/f"],
  ["rm d/e/link; ln -s ../outside .pulumi-microvm-put-back", "d/e/link"],
])("after `%s`, it puts %j back with its owner and mode", async (damage, path) => {
  const { disk, volume, putBack, before } = await prepare();
  sh(damage, volume);
  expect(await putBack(path)).toBe("done");
  expect(describeFiles(volume)).toBe(before);
  expect(sh("ls -A outside", disk)).toBe("");
});

test.concurrent("missing parents come back too, without their other files", async () => {
  const { volume, putBack } = await prepare();
  sh("rm -r d", volume);
  expect(await putBack("d/e/f", false)).toBe("done");
  expect(sh("find d -printf '%p %m %U\n'", volume)).toBe(
    "d 755 999\nd/e 2750 999\nd/e/f 640 999\n",
  );
});

test.concurrent(
  "it replaces nothing unasked, and follows no link, whenever they appear",
  async () => {
    const { disk, volume, worker, putBack } = await prepare();
    /** The app acts after the agent has looked at the path. */
    const racing = (script: string): typeof worker => {
      const restic = worker.restic.beside("");
      jest.spyOn(restic, "start").mockImplementation((...words) => {
        sh(script, volume);
        return Restic.prototype.start.apply(restic, words);
      });
      return { ...worker, restic };
    };
    expect(await putBack("top", false)).toBe("exists");
    sh("rm top", volume);
    expect(await putBack("top", false, racing("echo new >top"))).toBe("exists");
    expect(sh("cat top", volume)).toBe("new\n");

    const redirect = racing(`rm -r d/e; ln -s ${disk}/outside d/e`);
    await expect(putBack("d/e/f", true, redirect)).rejects.toThrow("is not put back");
    await expect(putBack("d/e/f")).rejects.toThrow("d/e in shop/db is a link");
    expect(sh("ls -A outside volume", disk)).toBe("outside:\n\nvolume:\nd\ntop\n");
  },
);
