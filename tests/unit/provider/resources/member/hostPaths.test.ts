import { reportEndingPods } from "../../../../../src/provider/resources/member/endingPods";
import { findPathsWithoutRoom } from "../../../../../src/provider/resources/member/hostPaths";

const node = (report: string, isReady = true) => ({
  name: "kw1",
  isReady,
  annotations: { "pulumi-microvm/disks": report },
});
const FULL = "memory /srv/old\nroom lacking";

test("a plan refuses a restart that cannot copy a hostPath", async () => {
  const plan = reportEndingPods({ pool: {} }, {}, { nodes: [node(FULL)] });
  await expect(plan).rejects.toThrow("a restart would erase /srv/old on kw1");
});

test.each([
  ["has the room", { nodes: [node("memory /srv/old")] }],
  ["is down", { nodes: [node(FULL, false)] }],
  ["only restarts k0s", { nodes: [node(FULL)], onlyTo: [] }],
])("a worker that %s is not held back", (_, shutdown) => {
  expect(findPathsWithoutRoom(shutdown)).toBeUndefined();
});
