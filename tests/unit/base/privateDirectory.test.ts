/** Other programs put the path of a private directory into commands, without quotes. */
import { mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import type os from "node:os";
import { dirname, join } from "node:path";
import { listPrivateDirectories, withPrivateDirectory } from "../../../src/base/privateDirectory";

// The object of the module itself, so that the product sees the replacement.
const actual = jest.requireActual<typeof os>("node:os");

let root: string;
beforeEach(() => (root = mkdtempSync("/tmp/pulumi-microvm-private-")));
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(root, { recursive: true });
});

function parentWith(runtime: string, temporary: string): Promise<string> {
  for (const name of [runtime, temporary]) mkdirSync(join(root, name));
  jest.replaceProperty(process, "env", { XDG_RUNTIME_DIR: join(root, runtime) });
  jest.spyOn(actual, "tmpdir").mockReturnValue(join(root, temporary));
  return withPrivateDirectory((path) => {
    expect(statSync(path).mode & 0o777).toBe(0o700);
    expect(listPrivateDirectories()).toContainEqual({ path, isLive: true });
    return Promise.resolve(dirname(path));
  });
}

test("XDG_RUNTIME_DIR comes first", async () => {
  expect(await parentWith("run", "tmp")).toBe(join(root, "run"));
});

test("TMPDIR replaces an XDG_RUNTIME_DIR with a blank", async () => {
  expect(await parentWith("my run", "site@tmp")).toBe(join(root, "site@tmp"));
});

test.each(["Deploy site@tmp", "it's", "100%", "a$b"])(
  "/tmp replaces the TMPDIR %s",
  async (name) => {
    expect(await parentWith("my run", name)).toBe("/tmp");
  },
);
