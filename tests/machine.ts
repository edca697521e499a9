/** Tests that need more than Node. On a machine without it, they count as skipped. */
import { spawnSync } from "node:child_process";
import { isOnPath } from "../dev/support/command";

/** Root, or root of the user namespace in which `npm test` runs Jest for an ordinary user. */
export const CAN_MOUNT =
  process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

export const HAS_E2FSPROGS = ["mkfs.ext4", "blkid"].every(isOnPath);
export const HAS_XFSPROGS = ["mkfs.xfs", "blkid"].every(isOnPath);

/** Root of a user namespace has none. */
export const HAS_LOOP_DEVICES = spawnSync("test", ["-w", "/dev/loop-control"]).status === 0;

/** A run that selects tests by their titles cannot count the skipped ones, so it skips none. */
const SKIPS_NONE = process.env["TEST_SKIP_NONE"] === "1";

export const testIf = (isMet: boolean): jest.It => (isMet || SKIPS_NONE ? test : test.skip);
