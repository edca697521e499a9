/** An error of root in a volume names an export that squashes root. */
import fs from "node:fs";
import { nameSquashedRoot } from "../../../../src/backups/agent/mounted";

const NFS = 0x6969;
const XFS = 0x58465342;

test.each([
  [NFS, "open /data/db/private: permission denied", true],
  [NFS, "lchown /data/db/file: operation not permitted", true],
  [NFS, "read /data/db/file: input/output error", false],
  [XFS, "open /data/db/private: permission denied", false],
])("on the file system %d, %j blames the export: %s", (type, error, isNamed) => {
  const real = fs.statfsSync("/");
  const spy = jest.spyOn(fs, "statfsSync").mockReturnValue(Object.assign(real, { type }));
  const text = nameSquashedRoot("/volume", error);
  spy.mockRestore();
  expect([text.includes("no_root_squash"), text.endsWith(error)]).toEqual([isNamed, true]);
});
