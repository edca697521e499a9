/** A full disk of the operator's machine gets a path and a remedy, and no stack trace. */
import { writeFile } from "node:fs/promises";
import { explainFullDisk } from "../../../src/base/fullDisk";
import { rethrowForPulumi } from "../../../components/inputs";
import { RunError } from "../../../components/sdk/pulumi";

test("a failed write, whose error has no path, names the places that we write to", async () => {
  const error = await writeFile("/dev/full", "text").catch((thrown: unknown) => thrown);
  expect(explainFullDisk(error, "/my/site")).toMatch(/no space left in \/my\/site or .*\n {2}Free/);
  expect(() => rethrowForPulumi(error)).toThrow(RunError);
});

test("an error with a path names its directory, and other errors stay", () => {
  expect(explainFullDisk({ code: "EDQUOT", path: "/a/b" })).toContain("left in /a (EDQUOT)");
  expect(explainFullDisk(new Error("hv1: No space left on device"))).toBeUndefined();
});
