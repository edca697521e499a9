import { parseDiskReportList } from "../../../../../src/clients/kube/diskReport";
import { describeLostHostPaths } from "../../../../../src/recovery/commands/recover/hostPaths";

const node = (name: string, report: string) => ({
  metadata: { name, annotations: { "pulumi-microvm/disks": report } },
});
const items = [node("kw1", "unsaved /srv/kept"), node("second", "unsaved /srv/my photos")];
const reports = parseDiskReportList(JSON.stringify({ items }));
const cluster = { members: { kw1: {}, kw2: { hostName: "second" } } };

test("a recovery names the hostPaths of the lost workers, and no others", () => {
  expect(describeLostHostPaths(cluster, ["kw2"], reports)).toEqual([
    "No backup has what pods have written to /srv/my photos on second.",
  ]);
  expect(describeLostHostPaths(cluster, ["kc1"], reports)).toEqual([]);
});
