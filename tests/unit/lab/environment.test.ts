import { chmodSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type * as Environment from "../../../dev/lab/stack/environment";

const home = mkdtempSync(join(tmpdir(), "pulumi-microvm-home-"));
afterAll(() => rmSync(home, { recursive: true }));

test("the lab's directories do not inherit the set-group-ID bit", () => {
  chmodSync(home, 0o2755);
  const places = { PULUMI_MICROVM_LAB_DIR: join(home, "lab"), XDG_CACHE_HOME: home };
  jest.replaceProperty(process, "env", { ...process.env, ...places });
  const { ensureDirectories } = jest.requireActual<typeof Environment>(
    "../../../dev/lab/stack/environment",
  );
  ensureDirectories();
  const bits = [".", "lab", "lab/bin", "pulumi-microvm"].map(
    (name) => statSync(join(home, name)).mode & 0o2000,
  );
  expect(bits).toEqual([0o2000, 0, 0, 0]);
});
