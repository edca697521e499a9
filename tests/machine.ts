/** Tests that need more than Node. On a machine without it, they count as skipped. */
import { spawnSync } from "node:child_process";
import { isOnPath } from "../support/command";

/** Root, or root of the user namespace in which `npm test` runs Jest for an ordinary user. */
export const CAN_MOUNT =
  process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

export const HAS_E2FSPROGS = ["mkfs.ext4", "blkid"].every(isOnPath);

export const testIf = (isMet: boolean): jest.It => (isMet ? test : test.skip);
