/** Two volumes of a new VM create its directory at the same time. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../../../src/base/process";
import { read } from "../../documents";

const cwd = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-enter-")));
afterAll(() => rmSync(cwd, { recursive: true }));

test("the operation that loses the race enters the directory", async () => {
  const script = `${read("src/provider/scripts/shared/enter.sh")}
    mkdir() { command mkdir "$@"; command mkdir "$@"; }
    make_entered kw1
    pwd`;
  expect(await outputOf("sh", ["-euc", script], { cwd })).toBe(`${cwd}/kw1\n`);
});
