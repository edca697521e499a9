/** What several processes want at once is made once. */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeOnce } from "../../../dev/support/cache";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-lock-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("the second waits for the first, and makes nothing", async () => {
  const path = join(directory, "thing");
  let made = 0;
  const make = (partial: string): Promise<void> => {
    made += 1;
    expect(existsSync(partial)).toBe(false);
    mkdirSync(partial);
    return new Promise((done) => setTimeout(done, 50));
  };
  expect(await Promise.all([makeOnce(path, make), makeOnce(path, make)])).toEqual([path, path]);
  expect(made).toBe(1);
});

test("a failure releases the lock, and the next one tries again", async () => {
  const path = join(directory, "other");
  const fails = (): Promise<void> => Promise.reject(new Error("no space"));
  await expect(makeOnce(path, fails)).rejects.toThrow("no space");
  await makeOnce(path, (partial) => {
    mkdirSync(partial);
    return Promise.resolve();
  });
  expect(existsSync(path)).toBe(true);
});

test("a lock that cannot be had is an error", async () => {
  await expect(makeOnce(join("/proc", "thing"), () => Promise.resolve())).rejects.toThrow(/lock/);
});
