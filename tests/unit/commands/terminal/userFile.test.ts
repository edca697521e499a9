/** Commands that write a file at a user's path keep what the user has there. */
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { makeKubeconfig } from "../../../../src/clients/k0s/kubeconfig";
import { END } from "../plan/eventLog";
import { place, pulumiPreviews, run, useStandIns } from "../../cli/standIns";

useStandIns();

const kept = (): string[] =>
  readdirSync(place("own"))
    .filter((name) => name.includes(".kept-"))
    .map((name) => readFileSync(place(`own/${name}`), "utf8"));

beforeEach(() => {
  rmSync(place("own"), { recursive: true, force: true });
  mkdirSync(place("own"));
});

test("kubeconfig keeps a file with another login, and replaces its own", async () => {
  const write = async (key: string): Promise<string> => {
    const identity = { ca: "ca", cert: "cert", key, expires: new Date(0) };
    const kubeconfig = makeKubeconfig("k", "https://192.0.2.1:6443", identity);
    writeFileSync(place("outputs"), JSON.stringify({ kubeconfig, deployment: {} }));
    return (await run("kubeconfig", place("own/config"))).out;
  };
  await write("first");
  await write("second");
  expect(kept()).toEqual([]);
  const merged = `${readFileSync(place("own/config"), "utf8")}- name: office\n`;
  writeFileSync(place("own/config"), merged);
  expect(await write("third")).toMatch(/had content of your own.* now .*config\.kept-/);
  expect(kept()).toEqual([merged]);
});

test("preview --out keeps a user's report.md, and replaces its own files", async () => {
  pulumiPreviews([END]);
  writeFileSync(place("own/report.md"), "## My report\n");
  await run("preview", "--out", place("own"));
  expect((await run("preview", "--out", place("own"))).code).toBe(0);
  expect(kept()).toEqual(["## My report\n"]);
});
