/** Work that takes room ends before a kubelet would evict pods. */
import fs from "node:fs";
import { whileRoomLasts } from "../../../../src/backups/agent/room";

beforeEach(() => jest.useFakeTimers());
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

test.each([
  [16, false],
  [15, true],
])("with %d of 100 blocks free, work is given up: %s", async (bavail, isGivenUp) => {
  const disk = Object.assign(fs.statfsSync("/"), { blocks: 100, bavail, files: 0 });
  jest.spyOn(fs, "statfsSync").mockReturnValue(disk);
  const working = whileRoomLasts("/var", (isFull) => {
    jest.advanceTimersToNextTimer();
    return Promise.resolve(isFull.aborted);
  });
  expect(await working).toBe(isGivenUp);
});
